/** The real logrotate, while numbered lines are written and the agent and the server are killed. */
import { assertEquals } from "@std/assert";
import * as fs from "node:fs";
import { gunzipSync } from "node:zlib";
import { findProgram } from "../../../_internal/testing/programs.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { startRelay } from "../../../_internal/testing/relay.ts";
import { until } from "../../../_internal/testing/until.ts";
import { sleep } from "../../../_internal/time.ts";
import { Child } from "../_test_processes.ts";
import { LogClient } from "../client.ts";

/** The size of a run. */
export interface Scale {
  readonly lines: number;
  /** How often the agent is killed, and the server too. */
  readonly kills: number;
  readonly writeIntervalMs: number;
}

export const FULL_SCALE: Scale = { lines: 1_000_000, kills: 10, writeIntervalMs: 1 };
const LINES_PER_WRITE = 100, ROTATE_INTERVAL_MS = 700;

export const logrotate = findProgram("logrotate");
const rsyslogd = findProgram("rsyslogd");

/** Counts how often each number arrived. */
class Tally {
  readonly counts: Uint8Array;

  constructor(lines: number) {
    this.counts = new Uint8Array(lines);
  }

  add(text: string): this {
    for (
      const [, number] of text.matchAll(/^line (\d{7}) of the test, padded like a real one$/gm)
    ) {
      this.counts[Number(number)]!++;
    }
    return this;
  }

  get lost(): number {
    return this.counts.filter((count) => count === 0).length;
  }

  get doubled(): number {
    return this.counts.filter((count) => count > 1).length;
  }
}

/** Starts an rsyslog that copies a log to the file `out` in its own folder. */
function startRsyslog(folder: string, log: string): Child {
  fs.mkdirSync(folder, { recursive: true });
  fs.rmSync(`${folder}/pid`, { force: true });
  fs.writeFileSync(
    `${folder}/conf`,
    `global(workDirectory="${folder}")
    module(load="imfile")
    template(name="plain" type="string" string="%msg%\\n")
    input(type="imfile" file="${log}" tag="app" reopenOnTruncate="on" ruleset="copy")
    ruleset(name="copy") { action(type="omfile" file="${folder}/out" template="plain") }
    action(type="omfile" file="${folder}/own")`,
  );
  return new Child(rsyslogd!, ["-n", "-f", `${folder}/conf`, "-i", `${folder}/pid`]);
}

/** Counts the lines that reach the server, the rotated files, and rsyslog if it is installed. */
export async function rotateAndKill(method: "create" | "copytruncate", scale: Scale) {
  using temporary = temporaryFolder();
  const folder = temporary.path, log = `${folder}/logs/app.log`, reopen = `${folder}/reopen`;
  fs.mkdirSync(`${folder}/logs`, { mode: 0o700 });
  // The script waits for the writer, as one that restarts a service does.
  const script =
    `postrotate\ntouch ${reopen}; while [ -e ${reopen} ]; do sleep 0.01; done\nendscript`;
  const rules = `${log} {\nrotate 999\ncompress\n${method}\n${
    method === "create" ? script : ""
  }\n}\n`;
  fs.writeFileSync(`${folder}/rotate.conf`, rules, { mode: 0o600 });
  let fd = fs.openSync(log, "a");

  let server: Child | undefined;
  await using relay = await startRelay(() =>
    Number(/:(\d+)\n/.exec(server?.out ?? "")?.[1]) || undefined
  );
  const url = `http://127.0.0.1:${relay.port}`;
  const agentArgs = ["agent", "--url", url, "--state-dir", `${folder}/state`, log];
  const starts = [
    () => server = Child.logs("serve", "--port", "0", "--data", `${folder}/storage`),
    () => Child.logs(...agentArgs),
  ];
  await using children = new AsyncDisposableStack();
  const running = starts.map((start) => children.use(start()));
  const ready = (i: number) => running[i]!.prints([/Listening/, /Watching/][i]!);
  const startPeer = (name: string) =>
    rsyslogd ? children.use(startRsyslog(`${folder}/${name}`, log)) : undefined;
  startPeer("undisturbed");
  let peer = startPeer("killed");
  await running[1]!.prints(/Streaming/);

  let written = 0, rotations = 0, kills = 0, isRotating = true;
  const writing = (async () => {
    for (; isRotating; await sleep(scale.writeIntervalMs)) {
      // The lines last until the last kill, however slowly the programs start.
      const allowed = Math.min(scale.lines, (kills + 2) * scale.lines / (2 * scale.kills + 1));
      let text = "";
      for (let i = 0; i < LINES_PER_WRITE && written < allowed; i++) {
        text += `line ${String(written++).padStart(7, "0")} of the test, padded like a real one\n`;
      }
      fs.writeSync(fd, text);
      if (!fs.existsSync(reopen)) continue;
      fs.closeSync(fd);
      fd = fs.openSync(log, "a");
      fs.rmSync(reopen);
    }
    fs.closeSync(fd);
  })();
  const killing = (async () => {
    for (; kills < 2 * scale.kills; kills++) {
      const i = kills % 2;
      await until(() => written >= (kills + 1) * scale.lines / (2 * scale.kills + 1));
      await ready(i);
      if (i === 0) server = undefined;
      await running[i]!.stop("SIGKILL");
      running[i] = children.use(starts[i]!());
      if (i === 0) continue;
      await peer?.stop("SIGKILL");
      peer = startPeer("killed");
    }
  })();
  try {
    for (; written < scale.lines; rotations++) {
      const pause = sleep(ROTATE_INTERVAL_MS);
      const rotation = new Child(logrotate!, [
        "-f",
        "-s",
        `${folder}/rotate.state`,
        `${folder}/rotate.conf`,
      ]);
      assertEquals(await rotation.ended, 0, rotation.err);
      await Promise.race([killing.then(() => pause), pause]);
    }
  } finally {
    isRotating = false;
    await writing;
  }
  await killing;
  await Promise.all([ready(0), ready(1)]);
  await running[1]!.stop("SIGTERM");
  const last = children.use(Child.logs(...agentArgs, "--once"));
  assertEquals(await last.ended, 0, last.err);

  const ours = new Tally(scale.lines), files = new Tally(scale.lines);
  await using client = await LogClient.connect(url);
  for await (const events of client.search()) {
    ours.add(events.map((event) => event.type === "line" ? event.line : "").join("\n"));
  }
  for (const name of fs.readdirSync(`${folder}/logs`)) {
    const bytes = fs.readFileSync(`${folder}/logs/${name}`);
    files.add(`${name.endsWith(".gz") ? gunzipSync(bytes) : bytes}`);
  }
  const tallies = new Map([["ours", ours], ["the rotated files", files]]);
  for (const name of ["undisturbed", "killed"]) {
    const out = `${folder}/${name}/out`;
    if (!fs.existsSync(out)) continue;
    tallies.set(`rsyslog, ${name}`, new Tally(scale.lines).add(fs.readFileSync(out, "utf8")));
  }
  const summary = [
    `${method}: ${scale.lines} lines, ${rotations} rotations, ${scale.kills} kills of each program`,
    ...[...tallies].map(([name, { lost, doubled }]) =>
      `  ${name}: ${lost} lost, ${doubled} doubled`
    ),
  ].join("\n");
  return { ours, files, summary };
}
