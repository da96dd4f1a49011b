import { assertEquals } from "@std/assert";
import { ifAllowed } from "../testing/permissions.ts";

ifAllowed.test("`askYesNo()` takes an input that has ended for no, each time", async () => {
  const source = `import { askYesNo } from "${import.meta.resolve("./ask_yes_no.ts")}";
    console.log(await askYesNo("First?"), await askYesNo("Second?"));`;
  const command = new Deno.Command(Deno.execPath(), {
    args: ["eval", source],
    env: { NO_COLOR: "1" },
    stdin: "null",
  });
  assertEquals(new TextDecoder().decode((await command.output()).stdout), "false false\n");
});
