// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import type { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { serve } from "../../../web/server/mod.ts";
import { NOW } from "../_test_helpers.ts";
import { parseSyslog } from "../syslog/parse.ts";
import { type KeptSource, loadTree, readConfig, type SyslogSource } from "./_config.ts";
import { follow } from "./_followers.ts";
import { type InputContext, syslogReceiver } from "./_inputs.ts";

/** The surroundings of an input, with pipelines that only note the lines. */
function contextOf(source: object, stateDir: string, states = [{ hasRoom: true, isAway: false }]) {
  const limits = { max_line_size: "1KiB" }, lines: string[] = [], reports: string[] = [];
  const config = readConfig(
    ...loadTree(undefined, {
      state_dir: stateDir,
      sources: [source],
      aggregators: ["example.test"],
      limits,
    }),
  );
  const enqueue = (bytes: Buffer) =>
    lines.push(
      ...`${bytes}`.trimEnd().split("\n").map((it) => JSON.parse(it.split("\t").at(-1)!)[1]),
    );
  const stopping = new AbortController(), clock = new ManualClock(NOW);
  const pipelines = states.map((state) => Object.assign(state, { enqueue }));
  const context = {
    config,
    clock,
    pipelines,
    signal: stopping.signal,
    report: (message: string) => reports.push(message),
  };
  return {
    context: context as unknown as InputContext,
    source: config.sources[0]!,
    clock,
    stopping,
    lines,
    reports,
  };
}

ifAllowed.test("An input waits for a full spool, unless only that aggregator is away", async () => {
  const free = { hasRoom: true, isAway: false },
    full = { hasRoom: false, isAway: false },
    away = { hasRoom: false, isAway: true };
  for (
    const [states, waits] of [[[free, full], true], [[free, away], false], [[away, away], true], [[
      free,
      free,
    ], false]] as const
  ) {
    const { context, source, stopping, lines } = contextOf({ syslog: 0 }, "unused", [...states]);
    const received = syslogReceiver(source as SyslogSource, context)([{
      ...parseSyslog("a", NOW),
      address: "",
      isCut: false,
    }]);
    await Promise.resolve();
    assertEquals(lines.length, waits ? 0 : 2);
    stopping.abort();
    await received;
  }
});

ifAllowed.test("follow() reads a running container again, an ended one once, and forgets one that is gone", async () => {
  using folder = temporaryFolder();
  const states: Record<string, string> = { ended: "exited", running: "running", broken: "running" },
    asked: string[] = [];
  const time = (second: number) => `2025-01-10T14:00:0${second}.000000000Z`;
  await using docker = serve({ port: 0 }, (request) => {
    const id = new URL(request.url).pathname.split("/")[2]!;
    asked.push(id);
    if (id === "json") {
      return Response.json(
        Object.entries(states).map(([Id, State]) => ({ Id, State, Status: State, Names: [Id] })),
      );
    }
    return new Response(`${time(1)} ${id} 1\n${time(2)} ${id} 2\n${time(3)} half`, {
      status: id === "broken" ? 500 : 200,
    });
  });
  const count = (id: string) => asked.filter((it) => it === id).length;
  const run = async (
    steps: (wait: (isDone: () => boolean) => Promise<unknown>) => Promise<unknown>,
  ) => {
    const { context, source, clock, stopping, lines, reports } = contextOf({
      docker: `tcp://127.0.0.1:${docker.addr.port}`,
    }, folder.path);
    const following = follow(source as KeptSource, context);
    asked.length = 0;
    await steps((isDone) => until(() => isDone() || clock.advance(1000)));
    stopping.abort();
    await following;
    return [lines.sort().join(), ...new Set(reports)];
  };
  const path = () => `${folder.path}/${fs.readdirSync(folder.path)[0]}`;
  const first = await run(async (wait) => {
    await wait(() =>
      count("running") >= 3 && count("broken") >= 2 && fs.readdirSync(folder.path).length > 0 &&
      fs.readFileSync(path(), "utf8").includes("ended")
    );
    assertEquals(count("ended"), 1);
    delete states.ended;
    delete states.broken;
    await wait(() => !fs.readFileSync(path(), "utf8").includes("ended"));
  });
  assertEquals(first, ["ended 1,ended 2,running 1,running 2", "cannot read"]);

  // A log is asked for again only once it has been read. One more request may be the last of the
  // run before, which can arrive after that run has ended.
  const readOnce = () => run((wait) => wait(() => count("running") >= 3));
  assertEquals(await readOnce(), [""]);
  fs.writeFileSync(path(), "{");
  assertEquals(await readOnce(), [
    "running 1,running 2",
    "the saved state is damaged; lines may repeat",
  ]);
});
