import { assert, assertEquals, assertThrows } from "@std/assert";
import { sleep } from "../../_internal/time.ts";
import { inspectedCommand } from "./_command.ts";
import { Inspector } from "./_inspector.ts";
import { Recorder } from "./_recorder.ts";
import { ProfileError } from "./profile_error.ts";

Deno.test("The recorder evaluates nothing before Node.js says that it waits", async () => {
  const methods: string[] = [];
  const inspector: Inspector = new Inspector(({ id, method }) => {
    methods.push(method!);
    inspector.receive({ id: id!, result: { result: {} } });
  });
  const recorder = new Recorder({ kind: "cpu", isLaunched: true });
  const attached = recorder.attach(inspector, () => {});
  await sleep(20);
  const early = [...methods];
  inspector.receive({ method: "NodeRuntime.waitingForDebugger" });
  await attached;
  inspector.close();
  await recorder.finish();
  assertEquals(early, ["NodeRuntime.enable"]);
  assert(methods.includes("Runtime.runIfWaitingForDebugger"));
});

Deno.test("Deno's --quiet is refused, and a program's own is passed on", () => {
  for (const line of ["run -q a.ts", "run -c x.json -Aq a.ts", "test a --quiet", "bench -q"]) {
    assertThrows(() => inspectedCommand(["deno", ...line.split(" ")]), ProfileError, "--quiet");
  }
  for (const line of ["run -A a.ts -q", "test a -- -q"]) {
    assertEquals(inspectedCommand(["deno", ...line.split(" ")]).at(-1), "-q");
  }
});
