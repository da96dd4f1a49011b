import { assertEquals, assertStringIncludes } from "@std/assert";
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { IS_ALLOWED } from "../../../_internal/testing/permissions.ts";
import { setting } from "../../../_internal/testing/settings.ts";
import { until } from "../../../_internal/testing/until.ts";
import { setUp } from "./_test_rig.ts";

const WRITER = setting("GROUNDWORK_JOURNAL_REMOTE") ?? "/lib/systemd/systemd-journal-remote";
const hasReader = IS_ALLOWED && spawnSync("journalctl", ["--version"]).status === 0;

Deno.test(
  "A `journal` source reads all boots, and goes on where it stopped (needs systemd-journal-remote)",
  {
    ignore: !hasReader || !existsSync(WRITER),
  },
  async () => {
    await using rig = setUp();
    const journal = rig.path("journal");
    let count = 0;
    const write = (boot: string, message: string, unit = "web", ageMs = 0) => {
      const input = `__REALTIME_TIMESTAMP=${Date.now() - ageMs}000\n` +
        `__MONOTONIC_TIMESTAMP=${++count}\n_BOOT_ID=${boot.repeat(32)}\n` +
        `_SYSTEMD_UNIT=${unit}\nMESSAGE=${message}\n\n`;
      assertEquals(spawnSync(WRITER, ["-o", `${journal}/a.journal`, "-"], { input }).status, 0);
    };
    Deno.mkdirSync(journal);
    write("a", "too old", "web", 7_200_000);
    write("a", "earlier boot");
    write("b", "other unit", "db");
    write("b", "last boot");
    const sources = [{ journal, matches: ["_SYSTEMD_UNIT=web"], max_age: "1h" }];
    for (const [last, boot] of [["last boot", "b"], ["while stopped", "c"]] as const) {
      const agent = await rig.start({ sources });
      try {
        await until(() => rig.lines().includes(last));
        write(boot, `live ${boot}`);
        await until(() => rig.lines().includes(`live ${boot}`));
      } finally {
        await agent.close();
      }
      write(boot, "while stopped");
      write("c", "reboot", "db");
    }
    assertEquals(rig.lines(), ["earlier boot", "last boot", "live b", "while stopped", "live c"]);
  },
);

Deno.test("A `journal` source reports why journalctl ended (needs journalctl)", {
  ignore: !hasReader,
}, async () => {
  await using rig = setUp();
  await using _agent = await rig.start({ sources: [{ journal: rig.path("none") }] });
  const report = () =>
    rig.logged.map((it) => JSON.stringify(it)).find((it) => /cannot read/.test(it));
  await until(() => report() !== undefined);
  assertStringIncludes(report()!, "Failed to open");
});
