version: v2
inputs:
  - directory: ../../../proto
    paths: [../../../proto/evenkeel/v1/ledger.proto]
plugins:
  - local: [go, tool, protoc-gen-go]
    out: .
  - local: [go, tool, protoc-gen-go-grpc]
    out: .
