import { assertEquals } from "@std/assert";
import { ifAllowed } from "../testing/permissions.ts";
import { STD_FLAGS } from "../testing/deno.ts";

ifAllowed.test("A command that starts slowly still ignores what its parent had it ignore (Deno)", {
  ignore: Deno.build.os !== "linux",
}, async () => {
  const program = `
    import { runCommands } from "${import.meta.resolve("./run_commands.ts")}";
    import { onStopSignal } from "${import.meta.resolve("../platform.ts")}";
    async function run() {
      // Deno adds such a listener by itself after half a second.
      Deno.addSignalListener("SIGUSR1", () => {});
      const stopped = new Promise((resolve) => onStopSignal(resolve));
      process.on("SIGINT", () => Deno.kill(Deno.pid, "SIGTERM"));
      Deno.kill(Deno.pid, "SIGINT");
      console.log(await stopped);
    }
    setInterval(() => {}, 1000);
    Deno.exit(await runCommands({ summary: "Waits.", run }, []));`;
  const { stdout } = await new Deno.Command("sh", {
    args: ["-c", `trap '' INT; exec "$0" "$@"`, Deno.execPath(), "eval", ...STD_FLAGS, program],
    stderr: "inherit",
  }).output();
  assertEquals(new TextDecoder().decode(stdout), "SIGTERM\n");
});
