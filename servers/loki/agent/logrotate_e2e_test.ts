import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { FULL_SCALE, logrotate, rotateAndKill } from "./_test_rotation.ts";

const SCALE = IS_SOAK ? FULL_SCALE : { lines: 20_000, kills: 1, writeIntervalMs: 10 };
const options = { ignore: logrotate === undefined };

ifAllowed.test(
  "logrotate's create with compress loses and doubles no line (needs logrotate)",
  options,
  async () => {
    const { ours, summary } = await rotateAndKill("create", SCALE);
    assertEquals([ours.lost, ours.doubled], [0, 0], summary);
  },
);

ifAllowed.test(
  "logrotate's copytruncate loses no line that the files hold (needs logrotate)",
  options,
  async () => {
    const { ours, files, summary } = await rotateAndKill("copytruncate", SCALE);
    assert(files.counts.every((count, i) => count === 0 || ours.counts[i] === 1), summary);
    assertEquals(ours.doubled, 0, summary);
  },
);
