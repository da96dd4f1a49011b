// Needs Deno: each crowd runs in a process with a small heap.
import { runWithHeap } from "../../_internal/testing/deno.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { RedisServer } from "../../servers/redis/mod.ts";
import { CROWDS } from "./_test_crowds.ts";

/** The soak runs the whole size, and so does `bench/web/crowds.ts`. */
const [SHARE, HEAP_MIB] = IS_SOAK ? [1, 256] : [0.2, 96];

for (const name of Object.keys(CROWDS)) {
  Deno.test(`A replica's heap holds ${name}`, async () => {
    await using server = await RedisServer.start({ port: 0 });
    await runWithHeap(
      HEAP_MIB,
      `import { runCrowd } from "${import.meta.resolve("./_test_crowds.ts")}";
      await runCrowd(${JSON.stringify(name)}, ${server.port}, ${SHARE});`,
    );
  });
}
