import { assertStringIncludes } from "@std/assert";
import { STD_FLAGS } from "../../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { succeeds } from "../../../_internal/testing/programs.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { output } from "./_test_commands.ts";

const UNSHARE = ["--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
const IS_POSSIBLE = IS_SOAK && succeeds("unshare", ...UNSHARE, "ip", "link", "add", "type", "veth");

ifAllowed.test({
  name:
    "three nodes in network namespaces survive failures, cut cables, a pause and a lost quorum" +
    (IS_POSSIBLE ? "" : " (needs GROUNDWORK_SOAK, root, unshare and ip)"),
  ignore: !IS_POSSIBLE,
}, async () => {
  using root = temporaryFolder();
  const program = [
    Deno.execPath(),
    "run",
    "-A",
    ...STD_FLAGS,
    `${import.meta.dirname}/_test_network.ts`,
  ];
  // The shell is process 1, which collects the processes that have lost their parent.
  const shell = ["sh", "-c", 'timeout 420 "$@"; exit $?', "sh"];
  const report = await output("unshare", ...UNSHARE, ...shell, ...program, root.path, "4");
  console.log(report);
  assertStringIncludes(report, "nothing restarted");
});
