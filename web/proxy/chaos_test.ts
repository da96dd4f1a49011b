/** Clients that leave, origins that break off and reloads, all at once. */
import { assert, assertEquals } from "@std/assert";
import { delay } from "@std/async";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { until } from "../../_internal/testing/until.ts";
import { startRig, startServer } from "./_test_rig.ts";

const REQUESTS = IS_SOAK ? 3_000 : 200;
const bodyOf = (id: number) => `${id},`.repeat([1, 500, 30_000][id % 3]!);

async function* piecesOf(text: string, breaks: boolean): AsyncIterable<Uint8Array> {
  const bytes = new TextEncoder().encode(text);
  yield bytes.subarray(0, 1);
  await delay(1);
  if (breaks) throw new Error("broken off");
  yield bytes.subarray(1);
}

for (const http2 of [false, true]) {
  ifAllowed.test(`no client of HTTP/${http2 ? 2 : 1.1} gets another's body or half of its own`, async () => {
    const posted = new Set<number>();
    const wrong: string[] = [];
    await using origin = startServer(async (request) => {
      const id = Number(new URL(request.url).pathname.slice(1));
      if (request.method === "POST") {
        if (await request.text() !== bodyOf(id) || posted.has(id)) wrong.push(`request ${id}`);
        posted.add(id);
      }
      const body = id % 2 ? bodyOf(id) : ReadableStream.from(piecesOf(bodyOf(id), id % 7 === 0));
      return new Response(body, { headers: { "cache-control": "max-age=100" } });
    });
    const options = {
      upstreams: [origin.url, origin.url.replace("http", "h2c")],
      cache: { maxBytes: 1e6 },
    };
    await using rig = await startRig(options, http2);

    async function ask(turn: number): Promise<void> {
      const isPost = turn % 5 < 2;
      const id = isPost ? turn : turn % 40;
      const leave = new AbortController();
      const timer = turn % 11 === 0 ? setTimeout(() => leave.abort(), turn % 9) : undefined;
      const body = turn % 5
        ? bodyOf(id)
        : ReadableStream.from(piecesOf(bodyOf(id), turn % 13 === 0));
      const text = await rig.request(`/${id}`, {
        signal: leave.signal,
        ...isPost && { method: "POST", body },
      })
        .then(async (response) => [await response.text(), response.status] as const)
        .then(([text, status]) => status === 200 ? text : undefined, () => undefined);
      clearTimeout(timer);
      const mayFail = id % 14 === 0 || turn % 11 === 0 || turn % 65 === 0;
      if (text === undefined ? !mayFail : text !== bodyOf(id)) {
        wrong.push(`response ${turn} ${text === undefined ? "failed" : "has a wrong body"}`);
      }
      if (turn % 50 === 0) await rig.proxy.reload(options);
    }

    let next = 0;
    await Promise.all(Array.from({ length: 16 }, async () => {
      while (next < REQUESTS) await ask(next++);
    }));
    assertEquals(wrong, []);
    assert(rig.proxy.stats().cache!.hits > 0);
    await until(() =>
      rig.upstreams().every(({ active }) => active === 0) && origin.stats().active === 0
    );
  });
}
