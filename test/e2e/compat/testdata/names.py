"""Prints the public names of the Python client in PYTHONPATH, and how callers may pass each parameter."""

import dis
import inspect
from collections.abc import Callable, Iterator

import lockkeeper
import lockkeeper.testing
import pytest_lockkeeper

CONSTRUCTED_BY_CALLERS = (lockkeeper.Client, lockkeeper.AsyncClient, lockkeeper.testing.Member)
PROTOCOLS = {"__enter__", "__exit__", "__aenter__", "__aexit__", "__await__", "__iter__", "__aiter__"}


def describe_function(name: str, function: Callable[..., object]) -> Iterator[str]:
    parameters = inspect.signature(function).parameters.values()
    parameters = [p for p in parameters if p.kind not in (p.VAR_POSITIONAL, p.VAR_KEYWORD)]
    yield f"{name}, {'async' if inspect.iscoroutinefunction(function) else 'not async'}"
    yield f"{name}, which requires only {[p.name for p in parameters if p.default is p.empty]}"
    for position, p in enumerate(parameters):
        if p.kind in (p.POSITIONAL_OR_KEYWORD, p.KEYWORD_ONLY):
            yield f"{name}, with the keyword {p.name}"
        if p.kind != p.KEYWORD_ONLY:
            yield f"{name}, with {p.name} at position {position}"


def describe_class(name: str, cls: type) -> Iterator[str]:
    if cls in CONSTRUCTED_BY_CALLERS:
        yield from describe_function(name, cls)
    for base in cls.__mro__:
        if not base.__name__.startswith("_") and not base.__module__.startswith("lockkeeper._base"):
            yield f"{name}, a subclass of {base.__name__}"
        if not base.__module__.startswith("lockkeeper"):
            continue
        attributes = [*vars(base), *inspect.get_annotations(base)]
        if issubclass(base, Exception) and "__init__" in vars(base):
            attributes += [i.argval for i in dis.get_instructions(base.__init__) if i.opname == "STORE_ATTR"]
        for attribute in attributes:
            public = not attribute.startswith("_")
            if public or attribute in PROTOCOLS:
                yield f"{name}.{attribute}"
            if public and inspect.isfunction(method := getattr(cls, attribute, None)):
                yield from describe_function(f"{name}.{attribute}", method)


for module in (lockkeeper, lockkeeper.testing):
    for export in module.__all__:
        describe = describe_class if inspect.isclass(value := getattr(module, export)) else describe_function
        print(*describe(f"{module.__name__}.{export}", value), sep="\n")
print(*(f"the fixture {name}" for name in vars(pytest_lockkeeper) if name.startswith("lockkeeper_")), sep="\n")
