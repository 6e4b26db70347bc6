"""The values of the model. A *state* is a dictionary from keys to values."""

import copy
import dataclasses

NO_EXPIRY = -1
FAR = 4102444800000  # an expiry in the year 2100
SOON = -7  # stands for an expiry that will have passed when the key is next used
EMPTY = {"string": str, "hash": dict, "list": list, "set": set, "zset": dict, "stream": dict}


@dataclasses.dataclass
class Value:
    """A JSON document has a number `n`, an object `m` and an array `a`."""

    kind: str
    data: object
    expiry: int = NO_EXPIRY
    field_expiries: dict = dataclasses.field(default_factory=dict)

    def copy(self):
        data = copy.copy(self.data)
        if self.kind == "json":
            data = {name: copy.copy(member) for name, member in data.items()}
        return Value(self.kind, data, self.expiry, dict(self.field_expiries))

    def elements(self):
        """Maps the name of each element of a collection to its value, or to None."""
        if self.kind in ("string", "json"):
            return {}
        return self.data if isinstance(self.data, dict) else dict.fromkeys(self.data)


def copied(state):
    return {key: value.copy() for key, value in state.items()}


def difference(wanted, got):
    """Says briefly where two replies or values differ."""
    if isinstance(wanted, list) and isinstance(got, list) and len(wanted) == len(got):
        for index, (one, other) in enumerate(zip(wanted, got)):
            if one != other:
                return f"[{index}] {difference(one, other)}"
    if isinstance(wanted, Value) and isinstance(got, Value):
        return f"{difference(wanted.data, got.data)}; expiry {wanted.expiry}, got {got.expiry}"
    if isinstance(wanted, (list, dict, set)) and type(wanted) is type(got):
        ones, others = ({str(item)[:50] for item in (x.items() if isinstance(x, dict) else x)}
                        for x in (wanted, got))
        return (f"{len(wanted)} items, got {len(got)}; missing {sorted(ones - others)[:4]}, "
                f"extra {sorted(others - ones)[:4]}")
    return f"{str(wanted)[:120]!r}, got {str(got)[:120]!r}"
