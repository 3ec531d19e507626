"""Divides a driver's work between several runs."""


def share(text: str) -> slice:
    """Parses K/N for argparse. The shares 1/N to N/N of a list together hold each item once."""
    number, count = map(int, text.split("/"))
    if not 1 <= number <= count:
        raise ValueError(text)
    return slice(number - 1, None, count)
