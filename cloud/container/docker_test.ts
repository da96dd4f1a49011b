// Needs Deno: system calls.
import { assertEquals } from "@std/assert";
import { HAS_FAKE_KERNEL } from "./_test_kernel.ts";
import { Machine } from "./_test_machine.ts";
import { FOLDER, play, SCRIPTS } from "./_test_requests.ts";

for (const name of SCRIPTS) {
  Deno.test(`The engine answers ${name} as Docker does`, { ignore: !HAS_FAKE_KERNEL }, async () => {
    await using machine = await Machine.start();
    const steps = await play(
      Deno.readTextFileSync(new URL(name, FOLDER)),
      `${machine.data}/engine.sock`,
    );
    const wrong = steps.filter(({ recorded, actual, differs }) => (recorded === actual) === differs)
      .map(({ request, recorded, actual, differs }) =>
        `${request.trim()} gives ${actual}, ${
          differs ? "and no longer differs" : `and in Docker ${recorded}`
        }`
      );
    assertEquals(wrong, []);
  });
}
