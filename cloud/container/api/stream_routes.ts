/** The routes that carry a process's input and output: attach, logs and exec. */
import { Buffer } from "node:buffer";
import { messageOf } from "../../../_internal/message_of.ts";
import { Mutex } from "../../../_internal/sync/mutex.ts";
import { formatPreciseTime, sleep, systemClock, timeoutSignal } from "../../../_internal/time.ts";
import type { App } from "../../../web/app.ts";
import { upgradeWebSocket } from "../../../web/websocket/mod.ts";
import { randomId } from "../_ids.ts";
import { chunksOf, frame } from "../_streams.ts";
import { ContainerError, unsupported } from "../container_error.ts";
import { checkFields, invalid } from "../engine/config.ts";
import { isTrue, parseTime } from "../engine/events.ts";
import type { ExecConfig } from "../engine/managed_container.ts";
import type { TerminalSize } from "../linux/terminal.ts";
import type { ApiContainer, ApiEngine, ApiProcess } from "./api_engine.ts";
import { bodyOf, type Call, empty, json, queryOf, streamed } from "./http.ts";

const RAW = "application/vnd.docker.raw-stream",
  FRAMED = "application/vnd.docker.multiplexed-stream";
const MAX_FINISHED_EXECS = 1_000;
/** Some clients lose bytes that arrive in one packet with the response's head. */
const HEAD_START_MS = 20;
/**
 * Python's client loses all that has arrived by the time it reads the head. Docker needs about this long to
 * start a process; without the wait, a client under load can lose the output of an exec.
 */
const PYTHON_HEAD_START_MS = 50;
/** That client's user agent, and the one that Testcontainers gives it. */
const PYTHON_AGENT = /^(?:docker-sdk-python|tc-python)\//;
/** Scripts read the log right after a start, which with Docker takes long enough for the first lines. */
const FIRST_OUTPUT_MS = 200;

/** A client's end of a stream. */
interface Peer {
  read(): Promise<Uint8Array | null>;
  /** Never rejects. */
  write(bytes: Uint8Array): Promise<void>;
  /** Aborts when a write fails. */
  gone: AbortController;
}

interface Exec {
  container: ApiContainer;
  config: ExecConfig & { AttachStdout?: boolean; AttachStderr?: boolean; DetachKeys?: string };
  started?: Promise<ApiProcess>;
  pid?: number;
  exitCode?: number;
}

async function converse(
  read: Peer["read"],
  write: (bytes: Uint8Array) => Promise<unknown>,
  session: (peer: Peer) => Promise<void>,
): Promise<void> {
  const gone = new AbortController(), order = new Mutex();
  try {
    await session({
      read: () => read().catch(() => null),
      gone,
      write: (bytes) => order.run(() => write(bytes)).then(() => {}, () => gone.abort()),
    });
  } finally {
    await order.run(() => {});
  }
}

/** Takes over the connection, or only streams the output to a client that asks for no upgrade. */
function hijack(
  { req, info }: Call,
  type: string,
  session: (peer: Peer) => Promise<void>,
): Response {
  if (req.headers.has("upgrade")) {
    return info.upgrade!(
      { "content-type": type, connection: "Upgrade", upgrade: "tcp" },
      (connection) => {
        const buffer = new Uint8Array(32_768);
        const read = () =>
          connection.read(buffer).then((length) =>
            length === null ? null : buffer.slice(0, length)
          );
        const isPython = PYTHON_AGENT.test(req.headers.get("user-agent") ?? "");
        const headStart = isPython ? sleep(PYTHON_HEAD_START_MS) : undefined;
        const write = async (bytes: Uint8Array) => {
          await headStart;
          await connection.write(bytes);
        };
        return converse(read, write, session).finally(() => connection.close());
      },
    );
  }
  const { readable, writable } = new TransformStream<Uint8Array>(), writer = writable.getWriter();
  converse(() => Promise.resolve(null), (bytes) => writer.write(bytes), session).finally(() =>
    writer.close()
  ).catch(() => {});
  return new Response(readable, { headers: { "content-type": type } });
}

function parseKeys(text: string | undefined): number[] {
  return (text || "ctrl-p,ctrl-q").split(",").map((key) => {
    if (!/^(?:ctrl-[a-z@[\\\]^_]|.)$/.test(key)) throw invalid(`Invalid detach key "${key}"`);
    return key.length === 1 ? key.charCodeAt(0) : key.charCodeAt(5) & 31;
  });
}

/** Passes on input to its end, and tells whether the keys to detach came first. */
async function pumpInput(
  peer: Peer,
  keys: readonly number[],
  write: (bytes: Uint8Array) => Promise<void>,
): Promise<boolean> {
  let matched = 0;
  for (let bytes; (bytes = await peer.read());) {
    const passed: number[] = [];
    for (const byte of keys.length > 0 ? bytes : []) {
      if (byte !== keys[matched]) {
        passed.push(...keys.slice(0, matched));
        matched = 0;
      }
      if (byte !== keys[matched]) passed.push(byte);
      else if (++matched === keys.length) break;
    }
    await write(keys.length > 0 ? Uint8Array.from(passed) : bytes);
    if (matched > 0 && matched === keys.length) return true;
  }
  return false;
}

/** Checks a request to attach, and returns its session. */
function attach(
  container: ApiContainer,
  query: Record<string, string | undefined>,
  isFramed: boolean,
): (peer: Peer) => Promise<void> {
  const { Tty, OpenStdin, StdinOnce } = container.record.Config;
  const keys = Tty ? parseKeys(query.detachKeys) : [],
    wanted = [false, isTrue(query.stdout), isTrue(query.stderr)];
  return async (peer) => {
    const { signal } = peer.gone;
    const sink = (stream: number, bytes: Uint8Array) =>
      wanted[stream] && peer.write(isFramed ? frame(stream, bytes) : bytes);
    const isLive = isTrue(query.stream),
      wasActive = container.isActive || container.record.State.Status === "created";
    const exited = container.next("exit", signal);
    if (isTrue(query.logs)) {
      await sleep(HEAD_START_MS);
      for await (const { stream, bytes } of container.log.read({ follows: () => false, signal })) {
        await sink(stream, bytes);
      }
    }
    if (!isLive || !wasActive && isTrue(query.logs)) return peer.gone.abort();
    container.sinks.add(sink);
    if (isTrue(query.stdin) && OpenStdin) {
      (async () => {
        if (container.process === undefined) await container.next("start", signal);
        const { process } = container;
        if (await pumpInput(peer, keys, async (bytes) => await process?.write(bytes))) {
          peer.gone.abort();
        } else if (StdinOnce) process?.closeInput();
      })();
    }
    await exited;
    container.sinks.delete(sink);
    peer.gone.abort();
  };
}

async function* logs(
  container: ApiContainer,
  query: Record<string, string | undefined>,
  signal: AbortSignal,
  [sinceMs, untilMs]: number[],
): AsyncGenerator<Uint8Array> {
  const wanted = [false, isTrue(query.stdout), isTrue(query.stderr)],
    hasTimes = isTrue(query.timestamps);
  const tail = /^\d+$/.test(query.tail ?? "") ? Number(query.tail) : Infinity;
  const options = {
    follows: () => isTrue(query.follow) && container.process !== undefined,
    signal,
    isWhole: isTrue(query.whole),
  };
  const ageMs = systemClock.now() - Date.parse(container.record.State.StartedAt);
  if (container.process && !isTrue(query.follow) && ageMs >= 0 && ageMs < FIRST_OUTPUT_MS) {
    using patience = timeoutSignal(FIRST_OUTPUT_MS - ageMs);
    await container.next("exit", patience.signal);
  }
  const records = hasTimes || tail < Infinity
    ? container.log.lines(options, tail)
    : container.log.read(options);
  for await (const record of records) {
    if (record.timeMs > untilMs!) return;
    if (!wanted[record.stream] || record.timeMs < sinceMs!) continue;
    const time = hasTimes && "isStart" in record && record.isStart === true &&
      `${formatPreciseTime(record.timeMs)} `;
    const bytes = time ? Buffer.concat([Buffer.from(time), record.bytes]) : record.bytes;
    yield container.record.Config.Tty ? bytes : frame(record.stream, bytes);
  }
}

function sizeOf(c: Call): TerminalSize {
  const { h, w } = queryOf(c);
  if (!/^\d{1,4} \d{1,4}$/.test(`${h} ${w}`)) {
    throw invalid("A terminal's size needs the numbers h and w");
  }
  return { height: Number(h), width: Number(w) };
}

async function runExec(exec: Exec, peer: Peer | undefined, isFramed: boolean): Promise<void> {
  const { config, container } = exec, wanted = [false, config.AttachStdout, config.AttachStderr];
  const sink = (stream: number, bytes: Uint8Array) =>
    wanted[stream] && peer?.write(isFramed ? frame(stream, bytes) : bytes);
  let process: ApiProcess;
  try {
    process = await exec.started!;
  } catch (error) {
    exec.exitCode = error instanceof ContainerError && error.code === "no_program" ? 127 : 126;
    return void await sink(config.Tty ? 1 : 2, new TextEncoder().encode(`${messageOf(error)}\r\n`));
  }
  exec.pid = process.identity.pid;
  const ended = process.run(sink).then((code) => {
    exec.exitCode = code;
    process.close();
    container.emit("exec_die", { exitCode: String(code) });
  });
  if (peer === undefined || !config.AttachStdin) {
    process.closeInput();
    return await ended;
  }
  const detached = pumpInput(
    peer,
    config.Tty ? parseKeys(config.DetachKeys) : [],
    (bytes) => process.write(bytes),
  )
    .then(async (isDetached) => {
      if (isDetached) return;
      process.closeInput();
      await ended;
    });
  await Promise.race([ended, detached]);
}

export function addStreamRoutes(app: App, engine: ApiEngine): void {
  const execs = new Map<string, Exec>();
  const execOf = (id: string): Exec => {
    if (!execs.has(id)) throw new ContainerError("not_found", `No such exec instance: ${id}`);
    return execs.get(id)!;
  };
  const typeOf = ({ record }: ApiContainer): string => record.Config.Tty ? RAW : FRAMED;

  app.post("/containers/:id/attach", (c) => {
    const container = engine.get(c.param("id"));
    return hijack(
      c,
      typeOf(container),
      attach(container, queryOf(c), !container.record.Config.Tty),
    );
  });
  app.get("/containers/:id/attach/ws", (c) => {
    const session = attach(engine.get(c.param("id")), queryOf(c), false);
    return upgradeWebSocket(c.req, c.info, (socket) => {
      const read = () =>
        socket.receive().then((message) =>
          typeof message === "string" ? new TextEncoder().encode(message) : message
        );
      const write = (bytes: Uint8Array) => {
        socket.send(bytes);
        return socket.drain();
      };
      return converse(read, write, session).finally(() => socket.close());
    }, { origins: "*" });
  });
  app.get("/containers/:id/logs", (c) => {
    const container = engine.get(c.param("id")), query = queryOf(c);
    if (container.record.HostConfig.LogConfig?.Type === "none") {
      throw unsupported('reading the log of a container whose log driver is "none"');
    }
    if (!isTrue(query.stdout) && !isTrue(query.stderr)) {
      throw invalid("Bad parameters: you must choose at least one stream");
    }
    if (!/^(?:all|-?\d+)?$/.test(query.tail ?? "")) {
      throw invalid(`Invalid tail "${query.tail}": it must be a number or "all"`);
    }
    const range = [parseTime(query.since || "0"), parseTime(query.until || "0") || Infinity];
    return streamed(logs(container, query, c.req.signal, range), typeOf(container));
  });
  // A client of BuildKit opens a session before it builds. Nothing is ever asked of it.
  app.post(
    "/session",
    ({ info }) =>
      info.upgrade!({ connection: "Upgrade", upgrade: "h2c" }, async (connection) => {
        for await (const _ of chunksOf(connection));
        connection.close();
      }),
  );
  app.post("/containers/:id/resize", (c) => {
    engine.get(c.param("id")).requireRunning().resize(sizeOf(c));
    return empty(200);
  });

  app.post("/containers/:id/exec", async (c) => {
    const container = engine.get(c.param("id")), config = await bodyOf<Exec["config"]>(c);
    checkFields("exec's ", config, {
      strings: "Cmd Env",
      string: "User WorkingDir DetachKeys",
      object: "ConsoleSize",
      boolean: "Tty AttachStdin AttachStdout AttachStderr",
    });
    if (!config.Cmd?.length) throw invalid("No exec command specified");
    parseKeys(config.DetachKeys);
    container.requireRunning();
    container.refuseIfPaused();
    for (const [id, { started, exitCode }] of execs) {
      if (execs.size <= MAX_FINISHED_EXECS) break;
      if (!started || exitCode !== undefined) execs.delete(id);
    }
    const Id = randomId();
    execs.set(Id, { container, config });
    container.emit(`exec_create: ${config.Cmd.join(" ")}`, { execID: Id });
    return json({ Id }, 201);
  });
  app.post("/exec/:id/start", async (c) => {
    const exec = execOf(c.param("id")), { config, container } = exec;
    const { Detach, Tty, ConsoleSize = config.ConsoleSize } = await bodyOf<
      { Detach?: boolean; Tty?: boolean; ConsoleSize?: [number, number] }
    >(c);
    if (exec.started) throw new ContainerError("conflict", "The exec command has already run");
    exec.started = container.exec({ ...config, ConsoleSize });
    exec.started.catch(() => {});
    container.emit(`exec_start: ${config.Cmd.join(" ")}`, { execID: c.param("id") });
    if (!Detach) return hijack(c, Tty ? RAW : FRAMED, (peer) => runExec(exec, peer, !Tty));
    runExec(exec, undefined, false);
    await exec.started;
    return empty(200);
  });
  app.post("/exec/:id/resize", async (c) => {
    const exec = execOf(c.param("id")), process = await exec.started;
    if (process === undefined || exec.exitCode !== undefined) {
      throw new ContainerError("conflict", "The exec command is not running");
    }
    process.resize(sizeOf(c));
    return empty(200);
  });
  app.get("/exec/:id/json", (c) => {
    const {
      container,
      config: { Cmd: [entrypoint, ...args], Tty, User },
      started,
      exitCode,
      pid = 0,
    } = execOf(c.param("id"));
    return json({
      ID: c.param("id"),
      ContainerID: container.record.Id,
      Running: !!started && exitCode === undefined,
      ExitCode: exitCode ?? null,
      Pid: pid,
      ProcessConfig: { entrypoint, arguments: args, tty: !!Tty, user: User, privileged: false },
    });
  });
}
