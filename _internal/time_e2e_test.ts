import { assertEquals } from "@std/assert";
import { ifAllowed } from "./testing/permissions.ts";
import { runWithHeap } from "./testing/deno.ts";

ifAllowed.test("`systemClock` ignores Sinon's timers, installed before or after its import", async () => {
  const load = `const { sleep, systemClock } = await import("${
    import.meta.resolve("./time.ts")
  }");`;
  const fake = `(await import("npm:@sinonjs/fake-timers@14.0.0")).default
    .install({ toFake: ["Date", "setTimeout", "clearTimeout", "performance"] });`;
  for (const steps of [[load, fake], [fake, load]]) {
    const output = await runWithHeap(
      256,
      `${steps.join("\n")}
      const startMs = systemClock.monotonic();
      await sleep(5);
      console.log(Date.now(), systemClock.now() > 1e12, systemClock.monotonic() > startMs);`,
    );
    assertEquals(output, "0 true true");
  }
});
