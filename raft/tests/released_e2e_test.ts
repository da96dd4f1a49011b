import { assertEquals } from "@std/assert";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { setting } from "../../_internal/testing/settings.ts";

const RELEASED = setting("GROUNDWORK_V0_1_0_BUILD_2");
const reason = RELEASED ? "" : " (ignored: needs GROUNDWORK_V0_1_0_BUILD_2)";

ifAllowed.test(
  `the release and this version take turns on the folders of a broker, etcd and a sharded store${reason}`,
  { ignore: !RELEASED },
  async () => {
    using folder = temporaryFolder();
    const program = `${import.meta.dirname}/../testdata/use_folders.ts`;
    const own = `${import.meta.dirname}/../..`;
    const lines: string[] = [];
    for (const [round, root] of [RELEASED!, own, RELEASED!, own].entries()) {
      const args = [
        "run",
        "-A",
        "--no-check",
        ...STD_FLAGS,
        program,
        root,
        folder.path,
        `${round}`,
      ];
      const { stdout } = await new Deno.Command(Deno.execPath(), { args, stderr: "inherit" })
        .output();
      lines.push(new TextDecoder().decode(stdout).trim());
    }
    // The release's delayed message is due in the second round.
    assertEquals(lines, ["0 0 0 0", "1 1 1 1", "1 2 2 2", "1 3 3 3"]);
  },
);
