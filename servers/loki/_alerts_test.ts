// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { webhookServer } from "../alerts/_test_receivers.ts";
import { Alerts } from "./_alerts.ts";
import { storeOf } from "./_internals.ts";
import { NOW, openStore, surroundings } from "./_test_helpers.ts";
import { LogsError } from "./errors.ts";
import { LogStore } from "./mod.ts";

ifAllowed.test("Alerts runs a rule file of Loki, and logs a rule's failure once", async () => {
  using folder = temporaryFolder();
  const world = surroundings(), path = `${folder.path}/rules.yaml`;
  await using logs = await openStore(world);
  const load = (text: string) => {
    Deno.writeTextFileSync(path, text);
    return new Alerts(storeOf(logs), { alerts: path });
  };
  assertThrows(() => load("{}"), LogsError, "expected a list");
  const alerts = load(`groups:
- name: all
  interval: 1s
  rules:
  - { alert: Any, expr: "sum(count_over_time({}[3s]))", for: 1s, annotations: { text: "{{ $value }} lines" } }
  - { alert: Broken, expr: "rate({} | json [1m])" }`);
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => alerts.close());
  const sent: unknown[][] = [], states = [];
  alerts.notifier.send = (notices) =>
    void sent.push(notices.map((it) => [it.annotations.join(" "), it.isResolved, it.endMs - NOW]));
  await logs.write({ app: "a" }, ["plain"]);
  for (const round of [1, 2, 3]) {
    await world.clock.advance(1000);
    await until(() => sent.length === round && alerts.status()[1]!.error);
    states.push(alerts.status()[0]!.state);
  }
  assertEquals(states, ["pending", "firing", "inactive"]);
  const annotations = "query sum(count_over_time({}[3s])) text 1 lines value 1";
  assertEquals(sent, [[], [[annotations, false, 242_000]], [[annotations, true, 3000]]]);
  assertEquals(world.logged.map(({ message, rule }) => [message, rule]), [[
    "cannot run an alert rule",
    "Broken",
  ]]);
});

ifAllowed.test("A firing alert goes on after a restart, and is resolved by its rule", async () => {
  using folder = temporaryFolder();
  await using hook = webhookServer();
  const clock = new ManualClock(NOW);
  const rule = {
    name: "Any",
    query: "sum(count_over_time({}[5s]))",
    forMs: 1_000,
    intervalMs: 1_000,
    webhook: hook.url,
  };
  const runUntil = async (count: number, lines: string[]) => {
    await using logs = await LogStore.open(folder.path, { clock });
    const alerts = new Alerts(storeOf(logs), { alerts: [rule] });
    const first = alerts.status()[0]!.state;
    await until(async () => {
      // A slow query misses some seconds, so every second has its line.
      if (alerts.status()[0]!.state !== "firing" || lines.length === 0) {
        if (lines.length > 0) await logs.write({ app: "a" }, lines);
        await clock.advance(1_000);
      }
      return hook.bodies.length === count;
    });
    await alerts.close();
    return first;
  };
  assertEquals([await runUntil(1, ["plain"]), await runUntil(2, [])], ["inactive", "firing"]);
  assertEquals(hook.bodies.map(({ body }) => body.status), ["firing", "resolved"]);
});
