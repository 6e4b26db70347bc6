"""Libraries of functions in numbers, for the tests of their bounds and their cost."""


def library(name: str, padding: int = 0, functions: int = 1) -> str:
    """Its last function has the library's name, and returns 1."""
    names = [f"{name}_{number}" for number in range(1, functions)] + [name]
    return f"#!lua name={name}\n--{'x' * padding}\n" + "".join(
        f"redis.register_function('{one}', function() return 1 end)\n" for one in names)


def dump_of(texts: list[str]) -> bytes:
    """The argument of FUNCTION RESTORE."""
    body = b"".join(b"\xf5\x80" + len(text).to_bytes(4, "big") + text.encode() for text in texts)
    body += b"\x0a\x00"
    table = []
    for value in range(256):
        for _ in range(8):
            value = value >> 1 ^ (0x95AC9329AC4BC9B5 if value & 1 else 0)
        table.append(value)
    crc = 0
    for byte in body:
        crc = table[(crc ^ byte) & 255] ^ crc >> 8
    return body + crc.to_bytes(8, "little")
