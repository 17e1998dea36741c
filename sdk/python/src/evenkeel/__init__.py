"""The Python client of the Evenkeel ledger. The package evenkeel.v1 has the generated messages."""

from .blocking import Client
from .client import AsyncClient
from .errors import Code, EvenkeelError, NothingDoneError, OutcomeUnknownError
from .numbers import AMOUNT_ALL, account_id, amount, from_bytes, new_id, to_bytes
from .options import Options, Promotion, Tls
from .records import Account, Balances, Booking, Result, Transfer

__all__ = [
    "AMOUNT_ALL",
    "Account",
    "AsyncClient",
    "Balances",
    "Booking",
    "Client",
    "Code",
    "EvenkeelError",
    "NothingDoneError",
    "Options",
    "OutcomeUnknownError",
    "Promotion",
    "Result",
    "Tls",
    "Transfer",
    "account_id",
    "amount",
    "from_bytes",
    "new_id",
    "to_bytes",
]
