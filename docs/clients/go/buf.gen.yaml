version: v2
inputs:
  - directory: ../../../proto
    paths:
      - ../../../proto/evenkeel/v1/ledger.proto
      - ../../../proto/evenkeel/v1/bank.proto
plugins:
  - local: [go, tool, protoc-gen-go]
    out: .
  - local: [go, tool, protoc-gen-go-grpc]
    out: .
