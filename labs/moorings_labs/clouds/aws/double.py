"""The server, and what holds for every call: one at a time, idempotent by token, in pages."""

from __future__ import annotations

import itertools
import logging
import os
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Self
from unittest import mock

import boto3
from moto.core.exceptions import ServiceException
from moto.core.responses import ActionResult, BaseResponse
from moto.core.utils import camelcase_to_underscores, get_pagination_model
from moto.moto_api._internal import moto_api_backend
from moto.server import ThreadedMotoServer

from . import balancers, disks, network, prefixes, state  # noqa: F401  their rules are noted by import
from .account import Account
from .rules import PATCHES, RULES, Call

_original = BaseResponse.call_action


class AwsDouble(Account):
    """One region of one account, empty but for the default VPC. There can be one at a time in a process."""

    def __init__(self, region: str = "eu-central-1", settle: float = 0.0) -> None:
        super().__init__(region, settle)
        self._server = ThreadedMotoServer("127.0.0.1", 0, verbose=False)
        self._patches = [mock.patch.object(*each, create=True) for each in (*PATCHES, (BaseResponse, "call_action", self._entry()))]

    def __enter__(self) -> Self:
        os.environ["MOTO_EC2_LOAD_DEFAULT_AMIS"] = "false"  # half a second
        logging.getLogger("werkzeug").setLevel(logging.ERROR)
        moto_api_backend.reset()
        for each in self._patches:
            each.start()
        self._connect()
        self._server.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._server.stop()
        for each in self._patches:
            each.stop()
        moto_api_backend.reset()

    @property
    def url(self) -> str:
        """The endpoint of all services."""
        return f"http://127.0.0.1:{self._server.get_host_and_port()[1]}"

    def client(self, service: str, url: str = "", config: Any = None) -> Any:
        """Return a client of boto3. url: of a proxy before this double."""
        keys = {"aws_access_key_id": "AKIAIOSFODNN7EXAMPLE", "aws_secret_access_key": "secret"}
        return boto3.client(service, region_name=self.region, endpoint_url=url or self.url, config=config, **keys)

    def reset(self) -> None:
        """Forget everything, as a new account."""
        with self.lock:
            moto_api_backend.reset()
            self._clear()
            self._connect()

    def state(self) -> Mapping[str, Any]:
        """Return what exists, by kind and name, without the ids that differ between runs; instances are left out."""
        with self.lock:
            self._advance()
            return state.describe(self)

    def add_instances(self, names: Sequence[str], zone: str = "", **tags: str) -> list[str]:
        """Start an instance for each name, in a zone or in the region's zones by turns, and return their ids."""
        subnets = sorted(self.ec2.describe_subnets(), key=lambda each: each.availability_zone)
        subnets = [each for each in subnets if zone in ("", each.availability_zone)]
        made = []
        with self.lock:
            for name, subnet in zip(names, itertools.cycle(subnets), strict=False):
                found = self.ec2.run_instances(
                    "ami-12345678", 1, None, ["default"], instance_type="m5.large", is_instance_type_default=False,
                    region_name=self.region, subnet_id=subnet.id, tags={"instance": {"Name": name, **tags}},
                )  # fmt: skip
                made.append(found.instances[0].id)
        return made

    def _connect(self) -> None:
        """Give the default VPC the way to the internet that it has in a new account."""
        gateway = self.ec2.create_internet_gateway()
        self.ec2.attach_internet_gateway(gateway.id, self.ec2.default_vpc.id)
        table = self.ec2.describe_route_tables(filters={"vpc-id": [self.ec2.default_vpc.id]})[0]
        self.ec2.create_route(table.id, "0.0.0.0/0", gateway_id=gateway.id)

    def _clear(self) -> None:
        super()._clear()
        self._answers: dict[tuple[str, str], tuple[Any, ActionResult]] = {}

    def _entry(self) -> Callable[[Any], Any]:
        def call_action(response: Any) -> Any:
            """Answer a request as moto does, but for the method that it looks up for the operation."""
            if response.service_name not in ("ec2", "elbv2"):
                return _original(response)
            with self.lock:
                self._advance()
                operation = response._get_action() or ""
                name = camelcase_to_underscores(operation)
                method = getattr(response, name, None)
                if method is not None:
                    setattr(response, name, lambda: self._answer(response, operation, method))
                return _original(response)

        return call_action

    def _answer(self, response: Any, operation: str, method: Callable[[], ActionResult]) -> ActionResult:
        parameters = response.params
        call = Call(self, f"{response.service_name}.{operation}", parameters, method)
        act = RULES.get(call.operation, _proceed)
        token = call.get("ClientToken")
        if not token or call.get("DryRun"):
            return self._page(call, act(call))
        asked, answer = self._answers.get((operation, token), (None, None))
        if answer is None:
            asked = call.asked
            answer = act(call)
            self._answers[operation, token] = asked, answer
        elif asked != call.asked:
            raise ServiceException("IdempotentParameterMismatch", f"The client token {token} was used with other parameters")
        return answer

    def _page(self, call: Call, answer: ActionResult) -> ActionResult:
        """Return the asked part of a list where moto returns all of it."""
        service, _, operation = call.operation.partition(".")
        model = get_pagination_model(service).get(operation)
        found = answer.result
        if model is None or not isinstance(found, dict) or model["output_token"] in found or model["result_key"] not in found:
            return answer
        items = list(found[model["result_key"]])
        start = int(call.get(model["input_token"], 0))
        end = start + min(int(call.get(model["limit_key"], self.page_size)), self.page_size)
        token = str(end) if end < len(items) else None
        return ActionResult({**found, model["result_key"]: items[start:end], model["output_token"]: token})


def _proceed(call: Call) -> ActionResult:
    return call.proceed()
