"""The option that chooses upstream's Kubernetes."""

import click


def kubernetes_version(context: click.Context, parameter: click.Parameter, text: str | None) -> str | None:
    """Return the version in an argument; "" for moorings' core."""
    from moorings_core.config import lab_kubernetes

    try:
        return None if text is None else lab_kubernetes.version_in(text)
    except ValueError as error:
        raise click.BadParameter(str(error)) from None


KUBERNETES = click.option(
    "--kubernetes",
    metavar="VERSION",
    callback=kubernetes_version,
    help="run this release of upstream's Kubernetes, such as 1.34, or `moorings`; default: the file's lab.kubernetes.upstream",
)
