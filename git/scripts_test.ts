import { assertEquals } from "@std/assert";
import { rounds } from "../_internal/testing/depth.ts";
import { temporaryFolder } from "../_internal/testing/folders.ts";
import { IS_SOAK } from "../_internal/testing/settings.ts";
import {
  CHANNELS,
  inRecordedForm,
  ourGit,
  Player,
  readRecords,
  scriptFiles,
  SOAK_MARK,
  soakCases,
} from "./_test_scripts.ts";

async function replay(player: Player, name: string): Promise<void> {
  const records = readRecords(name);
  const skipped = soakCases(IS_SOAK ? [] : records);
  let script = "";
  for await (const [line, ours] of player.play(name, skipped)) {
    const [recordedLine, ...rest] = records.shift() ?? [];
    assertEquals(
      line.trimEnd(),
      recordedLine?.trimEnd(),
      `${name}.txt has changed: record it again`,
    );
    if (line.startsWith("==")) script = line;
    if (ours === undefined) continue;
    const recorded = rest.filter((one) => one !== SOAK_MARK);
    const actual = CHANNELS.flatMap((channel) =>
      inRecordedForm(channel, recorded.filter((one) => one[0] === channel), ours[channel])
    );
    if (actual.join("\n") === recorded.join("\n")) continue;
    const whole = CHANNELS.flatMap((channel) => ours[channel].map((one) => `${channel} ${one}`));
    assertEquals(actual, recorded, `${name}.txt\n${script}\n${line}\n${whole.join("")}`);
  }
  assertEquals(records, [], `${name}.txt has changed: record it again`);
}

// One test, since the files share the repositories that the first one prepares.
Deno.test("the commands print, exit and change files as Git did in the recorded scripts", async () => {
  using folder = temporaryFolder();
  using player = new Player(folder.path, ourGit);
  const names = scriptFiles();
  for (const name of names.slice(0, rounds(names.length))) await replay(player, name);
});
