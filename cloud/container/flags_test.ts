import { assertEquals, assertThrows } from "@std/assert";
import { readCommand } from "../../_internal/cli/run_commands.ts";
import { FlagError, Flags, type FlagTable, helpOf, SWITCH } from "./_flags.ts";

Deno.test("`Flags` reads clusters, and ends at the image's name", () => {
  const known = {
    tty: { short: "t" },
    interactive: { short: "i" },
    env: { short: "e", hasValue: true },
    memory: { short: "m", hasValue: true },
    rm: SWITCH,
  };
  const flags = new Flags(
    ["-ite", "A=1", "--env=B=2", "-m1.5k", "--rm=false", "image", "-t", "--other"],
    known,
    1,
  );
  assertEquals([flags.has("tty"), flags.has("rm"), flags.list("env"), flags.size("memory")], [
    true,
    false,
    ["A=1", "B=2"],
    1_536,
  ]);
  assertEquals(flags.words, ["image", "-t", "--other"]);
  assertThrows(() => new Flags(["--memroy"], known), FlagError, "--memory");
  assertThrows(() => new Flags(["-e"], known), FlagError, "needs a value");
});

Deno.test("-h asks for help only where it is not the host name", () => {
  const read = (table: FlagTable) =>
    readCommand({ isRaw: true, options: helpOf(table) }, ["-h", "a"]);
  assertEquals([
    typeof read({ rm: SWITCH, hostname: { short: "h", hasValue: true } }),
    read({ rm: SWITCH }),
  ], ["object", "help"]);
});
