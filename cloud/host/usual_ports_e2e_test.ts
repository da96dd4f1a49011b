import { assert, assertEquals, assertMatch } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { TestMachine } from "../compose/_test_machine.ts";

/** A port that is taken gives way to the next. */
const MAX_PORTS_TAKEN = 100;

ifAllowed.test("a mail catcher without `ports` has its inbox at the usual port, and `up` prints that", async () => {
  await using machine = await TestMachine.start(["shop"], {
    "compose.yaml": "name: shop\nservices:\n  mail: { image: axllent/mailpit }",
  });
  const output = await machine.ok(".", "up -d");
  assertMatch(output, /^ +Inbox +http:/m);

  const url = /Inbox +(?<url>\S+)/.exec(output)!.groups!["url"]!;
  const distance = Number(new URL(url).port) - 8_025;
  assert(distance >= 0 && distance < MAX_PORTS_TAKEN, url);
  assertEquals((await (await fetch(`${url}/api/v1/messages`)).json()).total, 0);
});
