/** The thread of `startRedis()`. */
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { workerData } from "node:worker_threads";
import { messageOf } from "../../../_internal/message_of.ts";
import type { Clock } from "../../../_internal/time.ts";
import {
  applyRuntimeState,
  contentsOf,
  ENGINES,
  GREETERS,
  type RedisContents,
  type RedisRuntimeState,
  runCommands,
  runtimeStateOf,
  setClockBack,
} from "../../../cache/redis/internal.ts";
import { RedisServer } from "../../../cache/redis/mod.ts";
import { readScripts } from "../../stack/first_start.ts";
import type { Backend } from "../../testing/backend.ts";
import { DirectLink } from "../../testing/direct_link.ts";
import { securingAtOnce } from "../../testing/secure.ts";
import { runThread } from "../../testing/thread.ts";
import { TestServiceError } from "../../testing/test_service_error.ts";
import { keyOf, readSetup, type RedisSetup } from "./settings.ts";
import { runScripts } from "./_setup.ts";
import { tlsLinesOf, tlsOf } from "./_tls_port.ts";
import { REDIS, type RedisSettings, type RedisTopologySettings } from "./definition.ts";

interface RedisData {
  readonly contents: RedisContents;
  /** A fork starts with it, and a reset leaves it. */
  readonly state?: RedisRuntimeState;
}

/** The parameter by which writes are refused. */
const MIN_REPLICAS = "min-replicas-to-write";
/** Resets and forks use many commands, so none may be renamed. */
const EVERY_COMMAND = /^/;

const settings: RedisSettings & RedisTopologySettings = workerData;
let setup: RedisSetup;

function startServer(options: { clock?: Clock } = {}): Promise<RedisServer> {
  // With save points it would write to the working directory.
  const config = setup.lines.filter((line) => keyOf(line) !== "save").join("\n");
  return RedisServer.start({ ...setup.options, ...options, port: 0, config });
}

class RedisBackend implements Backend<RedisData> {
  readonly #server: RedisServer;
  /** A template is forked many times without a change. */
  #latest: RedisData | undefined;
  /** While writes are refused, the value of `MIN_REPLICAS` before that. */
  #usualMinReplicas: string | undefined;
  #hasShutDown = false;

  constructor(server: RedisServer) {
    this.#server = server;
    server.finished.catch(() => {}).then(() => this.#hasShutDown = true);
  }

  connect(client: Socket): Promise<Duplex> {
    if (this.#hasShutDown) return Promise.reject(new Error("The server has shut down"));

    const link = new DirectLink(client);
    GREETERS.get(this.#server)!(link.served);
    return Promise.resolve(link);
  }

  async capture(): Promise<RedisData> {
    const contents = await contentsOf(this.#server);
    const { parameters, ...others } = runtimeStateOf(this.#server);
    // A fork has none of its original's faults.
    const usual = parameters.map(([name, value]) =>
      [name, name === MIN_REPLICAS ? this.#usualMinReplicas ?? value : value] as const
    );
    const state = { ...others, parameters: usual };

    const isSame = contents === this.#latest?.contents &&
      JSON.stringify(state) === JSON.stringify(this.#latest.state);
    return this.#latest = isSame ? this.#latest! : { contents, state };
  }

  restore({ contents }: RedisData): Promise<void> {
    return runCommands(this.#server, [["flushall"], ["function", "flush"], ...contents]);
  }

  setReadOnly(isReadOnly: boolean): Promise<void> {
    const value = isReadOnly ? "1" : this.#usualMinReplicas!;
    const { config } = ENGINES.get(this.#server)!;
    this.#usualMinReplicas = isReadOnly ? config.text(MIN_REPLICAS) : undefined;
    return runCommands(this.#server, [["config", "set", MIN_REPLICAS, value]]);
  }

  goBack(_timeMs: number, setClock: () => number): Promise<void> {
    return setClockBack(this.#server, setClock);
  }

  afterRestart(): Promise<void> {
    return runCommands(this.#server, [["script", "flush"]]);
  }

  close(): Promise<void> {
    return this.#server.close({ force: true });
  }
}

await runThread<RedisData>(REDIS, {
  secure: settings.tls && securingAtOnce(tlsOf(tlsLinesOf(settings)), settings.requiresTls),
  readSettings(warn) {
    setup = readSetup(settings, warn, EVERY_COMMAND);
    // The URL shows it also if it comes from `args` or `config`.
    if (setup.password !== undefined) settings.password = setup.password;
  },
  async initialData() {
    if (settings.init === undefined) return { contents: [] };
    await using server = await startServer();
    const scriptError = (place: string, cause: unknown) =>
      new TestServiceError(
        "migration_failed",
        `Cannot run the init script ${place}: ${messageOf(cause)}`,
      );
    await runScripts(server, setup.password, readScripts(settings.init, ".redis"), scriptError);
    return await new RedisBackend(server).capture();
  },
  async start({ contents, state }, clock) {
    const server = await startServer({ clock });
    if (state) applyRuntimeState(server, state);
    await runCommands(server, contents);
    return new RedisBackend(server);
  },
});
