"""Lets programs write tables into a document. Each table stands between two comment lines."""


def put_between(text, begin, end, table):
    """Returns `text` with `table` between the lines `begin` and `end`."""
    if text.count(begin) != 1 or text.count(end) != 1:
        raise ValueError("no place for the table: %s" % begin)
    head, _, rest = text.partition(begin)
    return "%s%s\n\n%s\n\n%s%s" % (head, begin, table, end, rest.partition(end)[2])


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


def write(path, begin, end, table):
    """Returns True if the document has changed."""
    old = read(path)
    new = put_between(old, begin, end, table)
    if new != old:
        with open(path, "w", encoding="utf-8") as file:
            file.write(new)
    return new != old
