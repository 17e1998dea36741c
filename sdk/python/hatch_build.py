"""Generates the package evenkeel.v1 from the .proto files, whenever the client is built."""

from pathlib import Path
from typing import Any

from grpc_tools import protoc
from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class GenerateMessages(BuildHookInterface):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        protos, source = Path(self.root, "../../proto").resolve(), Path(self.root, "src")
        files = [str(one) for one in protos.glob("evenkeel/v1/*.proto") if one.stem != "peer"]
        outputs = [f"--python_out={source}", f"--pyi_out={source}"]
        if not files or protoc.main(["protoc", f"-I{protos}", *outputs, *files]) != 0:
            raise RuntimeError(f"can't compile {protos}; build the client in a whole checkout")
        (source / "evenkeel/v1/__init__.py").touch()
