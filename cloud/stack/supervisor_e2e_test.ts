import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { Log } from "./log.ts";
import { ManagedService } from "./managed_service.ts";
import type { Endpoint } from "./service.ts";
import { Stack } from "./stack.ts";

/** A service that can be ended, and told to have a problem. */
class Fragile extends ManagedService {
  readonly name = "fragile";
  readonly description = "It breaks.";
  starts = 0;
  failures = 0;
  problem: string | undefined;
  refused = 0;

  protected override open(): Endpoint[] {
    this.starts++;
    if (this.failures > 0) {
      this.failures--;
      throw new Error("no room");
    }
    return [];
  }

  protected override close(): void {}

  check(): Promise<void> {
    return this.problem === undefined ? Promise.resolve() : Promise.reject(new Error(this.problem));
  }

  stats(): Record<string, number> {
    return { connections_refused: this.refused };
  }

  break(): void {
    this.ended();
  }
}

ifAllowed.test("`Stack` starts again what has ended by itself, and says so", async () => {
  const lines: string[] = [];
  const fragile = new Fragile();
  const stack = new Stack([fragile], { log: (line) => lines.push(line) });
  await stack.start();
  assertEquals(stack.health(), { ok: true, services: [{ name: "fragile", state: "running" }] });
  fragile.failures = 1;
  fragile.break();
  await until(() => lines.length === 2);
  assertEquals(stack.health().ok, false);
  assertEquals(stack.health().services[0]!.problem, "no room");
  stack.reload();
  await until(() => fragile.state === "running");
  await until(() => lines.length === 3);
  assertEquals(lines, [
    "fragile: It has ended by itself; new start in 1 s",
    "fragile: Cannot start it again: no room; next try in 2 s",
    "fragile: It runs again",
  ]);
  assertEquals(stack.health().ok, true);
  await stack.stop();
  assertEquals([fragile.state, fragile.starts], ["stopped", 3]);
});

ifAllowed.test("`Stack.health()` tells what cannot do its work, and the log what a limit refuses", async () => {
  const lines: string[] = [];
  const fragile = new Fragile();
  fragile.problem = "the disk is full";
  fragile.refused = 3;
  const stack = new Stack([fragile], { log: (line) => lines.push(line) });
  await stack.start();
  await until(() => !stack.health().ok);
  assertEquals(stack.health().services[0], {
    name: "fragile",
    state: "running",
    problem: "the disk is full",
  });
  fragile.problem = undefined;
  await until(() => stack.health().ok);
  assertEquals(lines, [
    "fragile: It cannot do its work: the disk is full",
    "fragile: A limit is reached: 3 connections refused",
    "fragile: It works again",
  ]);
  await stack.stop();
});

ifAllowed.test("`Stack` writes changes of state into its journal, and errors to the operator too", async () => {
  const folder = await Deno.makeTempDir();
  const lines: string[] = [];
  const fragile = new Fragile();
  await using journal = new Log({ target: `${folder}/log`, format: "json" });
  const stack = new Stack([fragile], { log: (line) => lines.push(line), journal });
  await stack.start();
  fragile.break();
  await until(() => fragile.state === "failed" && lines.length === 1);
  await stack.stop();
  await journal.close();
  const entry = JSON.parse((await Deno.readTextFile(`${folder}/log`)).split("\n")[0]!);
  assertEquals([entry.level, entry.service], ["error", "fragile"]);
  assert(lines[0]!.endsWith(entry.message));
  await Deno.remove(folder, { recursive: true });
});
