/** The sources that another program keeps: the journal, and the logs of Docker's containers. */
import { Buffer } from "node:buffer";
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { toWebStream } from "../../../_internal/web_stream.ts";
import { join } from "@std/path";
import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import { replaceContents } from "../../../_internal/disk/replace_contents.ts";
import { tryParseJson } from "../../../_internal/is_json.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import { sleep } from "../../../_internal/time.ts";
import { HttpClient } from "../../../web/http_client/mod.ts";
import { decodeLine } from "../_decode_line.ts";
import { withFraction } from "../../common/go_time_layout.ts";
import type { KeptSource } from "./_config.ts";
import { type InputContext, JoinedInput, journalDecoder, readStream } from "./_inputs.ts";

type Container = Record<"Id" | "State" | "Status", string> & { Names: string[]; Labels?: object };
/** The place up to which each log is in the spools. */
type Cursors = Record<string, string>;
type Reader = (source: KeptSource, cursors: Cursors, context: InputContext) => Promise<void>;

const INTERVAL_MS = 1000, FRAME_HEAD_BYTES = 8, STDERR = 2;
const DOCKER_TIME = /^(\d{4}-\d\d-\d\dT[\d:]{8})\.(\d{9})Z /;
const LOGS = "logs?stdout=1&stderr=1&follow=1&timestamps=1&since=";

const readJournal: Reader = async (source, cursors, context) => {
  const cursor = cursors.journal ?? context.config.inherited?.get(`cursor-${source.job}`);
  const since = Math.max(0, Math.floor((context.clock.now() - source.maxAgeMs) / 1000));
  const start = cursor ? `--after-cursor=${cursor}` : `--since=@${since}`;
  // Without --merge, it follows only the last boot, and ends if the journal is still empty.
  const flags = ["--follow", "--merge", "--no-tail", "--output=export", start];
  if (source.place !== "system") flags.push(`--directory=${source.place}`);
  const child = spawn("journalctl", [...flags, "--", ...source.choices]);
  let reason = "journalctl has ended";
  child.on("error", ({ message }) => reason = message);
  child.stderr.on("data", (text) => reason = `${text}`.trim());
  const input = new JoinedInput(source, "journal", context, (it) => cursors.journal = it);
  const stream = toWebStream(child.stdout);
  const closed = new Promise((resolve) => child.on("close", resolve));
  await readStream(source, stream, journalDecoder(input), context).finally(() => child.kill());
  await closed;
  throw new Error(reason);
};

/**
 * Takes a container's log with times: a frame for each line or piece, or with a terminal plain lines.
 * A cursor is a time, and the number of frames with that time.
 */
function dockerDecoder(input: JoinedInput, { Id: id, Names, Labels }: Container, cursor: string) {
  const [name = ""] = Names, [fromTime = "", fromCount = 0] = cursor.split(" ");
  const known: Record<string, string> = { id, name };
  for (const [key, it] of Object.entries(Labels ?? {})) {
    known[`label_${key.replace(/\W/g, "_")}`] = it;
  }
  let rest: Buffer = Buffer.alloc(0), time = "", count = 0, isNew = false;
  const take = (text: string, stream: string) => {
    const [prefix = "", whole, nanos] = DOCKER_TIME.exec(text) ?? [];
    const stated = whole ? `${Date.parse(`${whole}Z`) / 1000}.${nanos}` : time;
    [time, count] = [stated, stated === time ? count + 1 : 1];
    isNew ||= time > fromTime || (time === fromTime && count > Number(fromCount));
    const stamp = withFraction(1000 * parseInt(time), time.slice(-9)), isPiece = !/\n$/.test(text);
    const labels = { container: name.slice(1), stream }, meta = { ...known, log_stream: stream };
    const line = text.slice(prefix.length).replace(/\r?\n$/, "");
    const details = { stamp, isTimeStated: true, isPiece, stream, labels, meta };
    if (isNew) input.add(line, details, false, `${time} ${count}`);
  };
  const push = (chunk: Uint8Array) => {
    const { maxLineBytes } = input.context.config.limits;
    for (rest = Buffer.concat([rest, chunk]); rest.length >= FRAME_HEAD_BYTES;) {
      const start = rest[0]! <= STDERR && rest[1] === 0 ? FRAME_HEAD_BYTES : 0;
      const end = start > 0 ? start + rest.readUInt32BE(4) : rest.indexOf(10) + 1 || maxLineBytes;
      if (end > rest.length) break;
      take(decodeLine(rest, start, end), rest[0] === STDERR ? "stderr" : "stdout");
      rest = rest.subarray(end);
    }
  };
  return { push, cut: input.cut };
}

/** Follows each container once it appears, also one that has ended since the last look. */
const readContainers: Reader = async (source, cursors, context) => {
  const { signal, clock, config, report } = context, filters: Record<string, string[]> = {};
  for (const [name, ...value] of source.choices.map((it) => it.split("="))) {
    filters[name!] = [...filters[name!] ?? [], value.join("=")];
  }
  const list = `json?all=1&filters=${encodeURIComponent(JSON.stringify(filters))}`;
  const socketPath = /^unix:\/\/(.+)/.exec(source.place)?.[1], limits = { bodyTimeoutMs: Infinity };
  const url = socketPath ? "http://docker" : source.place.replace(/^tcp:/, "http:");
  const client = new HttpClient({ ...socketPath && { socketPath }, limits });
  const get = async (path: string) => {
    const response = await client.request(new URL(`/containers/${path}`, url), { signal });
    if (response.status === 200) return response;
    throw new Error(`status ${response.status}: ${(await response.text()).slice(0, 200)}`);
  };
  const reading = new Map<string, Promise<unknown>>(), readAt = new Map<string, string>();
  const read = async (container: Container, id: string) => {
    const cursor = cursors[id] ?? config.inherited?.get(`cursor-${id}`) ?? "0";
    const { body } = await get(`${id}/${LOGS}${parseInt(cursor)}`);
    const input = new JoinedInput(source, "docker", context, (it) => cursors[id] = it);
    await readStream(source, body, dockerDecoder(input, container, cursor), context);
    readAt.set(id, container.Status);
  };
  try {
    for (; !signal.aborted; await sleep(INTERVAL_MS, { signal, clock })) {
      const all = new Map((await (await get(list)).json() as Container[]).map((it) => [it.Id, it]));
      for (const id of Object.keys(cursors)) if (!all.has(id)) delete cursors[id];
      for (const id of readAt.keys()) if (!all.has(id)) readAt.delete(id);
      for (const [id, it] of all) {
        if (reading.has(id) || (it.State !== "running" && readAt.get(id) === it.Status)) continue;
        const complain = ({ message: reason }: Error) =>
          signal.aborted || report("cannot read", { container: it.Names[0], reason }, id);
        reading.set(id, read(it, id).catch(complain).finally(() => reading.delete(id)));
      }
    }
  } finally {
    await client.close();
    await Promise.all(reading.values());
  }
};

/** Reads a source until the agent stops, again after a failure, and saves its cursors each second. */
export async function follow(source: KeptSource, context: InputContext): Promise<void> {
  const { signal, clock, config, report } = context, { kind, name } = source;
  const path = join(config.stateDir, `${kind}-${crc32c(Buffer.from(source.job + name)) >>> 0}`);
  let saved = existsSync(path) ? Deno.readTextFileSync(path) : '{"version":1,"cursors":{}}';
  const state = tryParseJson<{ version: number; cursors: Cursors }>(saved);
  const cursors = state?.version === 1 ? state.cursors : {};
  if (state?.version !== 1) report("the saved state is damaged; lines may repeat", { path }, path);
  const save = () => {
    const text = JSON.stringify({ version: 1, cursors });
    try {
      if (text !== saved) replaceContents(path, Buffer.from(text));
      saved = text;
    } catch (error) {
      report(
        "cannot save the state; a restart would repeat lines",
        { reason: messageOf(error) },
        "",
      );
    }
  };
  const timer = clock.every(INTERVAL_MS, save);
  const complain = ({ message: reason }: Error) =>
    signal.aborted || report("cannot read", { source: name, reason }, name);
  for (; !signal.aborted; await sleep(INTERVAL_MS, { signal, clock })) {
    await (kind === "journal" ? readJournal : readContainers)(source, cursors, context).catch(
      complain,
    );
  }
  timer.cancel();
  save();
}
