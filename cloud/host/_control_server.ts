/** The port on which a running host takes `status`, `stop`, `fork` and the like, over HTTP. */
import { printable } from "../../_internal/cli/command_line.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { type HttpServer, serve } from "../../web/server/mod.ts";
import { findService, findServiceById, serviceNamed } from "../services/catalog.ts";
import { POSTGRES } from "../services/postgres/definition.ts";
import { Access } from "../stack/access.ts";
import { portsOf } from "../stack/defined_service.ts";
import type { Command } from "../stack/deletion_gate.ts";
import type { ResetReport, RunningStatus } from "../stack/running.ts";
import type { Endpoint, Service } from "../stack/service.ts";
import { summarize } from "../stack/services_table.ts";
import { requestSnapshot } from "../stack/snapshots.ts";
import type { Stack } from "../stack/stack.ts";
import type { Host } from "./host.ts";
import type { HostedContainer } from "./hosted_container.ts";
import { listOpenPorts } from "./open_ports.ts";

/** A URL, since few stacks are asked for these lines, and each would load their code at its start. */
const OUTPUT = new URL("./_project_output.ts", import.meta.url);

/** Backups are long answers that nobody limits. */
const CONTROL_STOP_MS = 2_000;
/** The names that Docker allows for a container. */
const FORK_NAME = /^[a-zA-Z0-9][\w.-]*$/;

/** The commands of a {@linkcode ControlServer} in which `start` and `up` differ. */
export interface ControlActions {
  backup(): Promise<ReadableStream<Uint8Array<ArrayBuffer>>>;
  /** Resets the services that the words stand for, or all. */
  reset(words: readonly string[], command: Command): Promise<ResetReport>;
  /** Brings back a piece of the bin, or else all that the latest command has removed. Returns what that is. */
  undo?(name: string | undefined, command: Command): Promise<string[]>;
  /** Completes an endpoint whose password the user has no other way to learn. */
  addLogin?(endpoint: Endpoint): Endpoint;
}

/** Takes commands for a host on a port of its own, from anyone who knows the token. */
export class ControlServer implements AsyncDisposable {
  readonly url: string;
  readonly token: string = crypto.getRandomValues(new Uint8Array(24)).toHex();
  readonly #host: Host;
  readonly #actions: ControlActions;
  readonly #stop: () => void;
  readonly #server: HttpServer;

  constructor(host: Host, actions: ControlActions, stop: () => void) {
    this.#host = host;
    this.#actions = actions;
    this.#stop = stop;

    const access = new Access({ password: this.token });
    // Without an `App`, whose code a stack without a console has no other use for.
    const serveOptions = { port: 0, shutdownTimeoutMs: CONTROL_STOP_MS, lazyRequests: true };
    this.#server = serve({ ...serveOptions, fixedAddress: true }, async (request) => {
      if (access.authenticate(request.headers.get("authorization")) === undefined) {
        return new Response("Unauthorized", { status: 401 });
      }
      return await this.#answer(request)
        .catch((error) => new Response(messageOf(error), { status: 500 }));
    });
    this.url = `http://127.0.0.1:${this.#server.addr.port}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#server.close();
  }

  async #answer({ method, url }: Request): Promise<Response> {
    const { pathname, searchParams: query } = new URL(url);
    switch (`${method} ${pathname}`) {
      case "GET /status":
        return Response.json(this.#status());
      case "GET /ports":
        return Response.json(await listOpenPorts());
      case "POST /stop":
        this.#stop();
        return new Response("stopping\n", { status: 202 });
      case "POST /reset":
        return Response.json(
          await this.#actions.reset(query.getAll("service"), commandIn(query)),
        );
      case "POST /undo": {
        if (this.#actions.undo === undefined) throw new Error("This stack is that of a project");
        const name = query.get("name") ?? undefined;
        return Response.json(await this.#actions.undo(name, commandIn(query)));
      }
      case "POST /snapshot": {
        const server = findPostgres(this.#host.folders.stack, query.get("service"));
        return Response.json(await requestSnapshot(server, JSON.parse(query.get("request")!)));
      }
      case "GET /backup":
        return new Response(await this.#actions.backup(), {
          headers: { "content-type": "application/x-tar" },
        });
      case "POST /fork":
        return new Response(await this.#fork(query.get("service")!, query.get("name")!));
      case "DELETE /fork":
        await this.#deleteFork(query.get("name")!, commandIn(query));
        return new Response(null, { status: 204 });
      case "GET /logs":
        return new Response(await this.#logs(query.getAll("service"), Number(query.get("lines"))));
      default:
        return new Response("Not Found", { status: 404 });
    }
  }

  #status(): RunningStatus {
    const { stack } = this.#host.folders;
    const services = summarize(stack.services).map((service) => ({
      ...service,
      endpoints: service.endpoints.map((endpoint) =>
        this.#actions.addLogin?.(endpoint) ?? endpoint
      ),
    }));
    return {
      uptimeSeconds: stack.metrics.uptimeSeconds,
      requests: stack.metrics.summary().totalRequests,
      memoryBytes: Deno.memoryUsage().rss,
      health: stack.health(),
      services,
    };
  }

  /** Returns the container of a server. A service of `start` is also known by its aliases. */
  #serverNamed(word: string): HostedContainer {
    const { folders } = this.#host;
    const container = folders.find(word) ?? folders.find(findService(word)?.name ?? word);
    if (container !== undefined) return container;

    const names = this.#host.containers().filter(({ spec }) => spec.server)
      .map(({ spec }) => spec.service ?? spec.name);
    throw new Error(`There is no server "${word}". The servers are ${names.join(", ")}.`);
  }

  /** Returns the fork's address. */
  async #fork(service: string, name: string): Promise<string> {
    const { folders } = this.#host;
    const original = this.#serverNamed(service);
    if (!FORK_NAME.test(name)) {
      throw new Error(`Cannot name a fork "${name}": use letters, digits, "_", "." and "-"`);
    }
    const namesake = findService(name) ?? findServiceById(name);
    if (namesake !== undefined || folders.find(name) !== undefined) {
      throw new Error(`Cannot name a fork "${name}": a service or a fork has this name`);
    }

    const fork = await this.#host.fork(original, name);
    const { endpoints, server, ports } = folders.memberOf(fork)!;
    // Under `start`, the word may name one of several protocols, as `kafka` does.
    const protocols = ports.size === 0 ? portsOf(serviceNamed(server.kind)) : [];
    const index = protocols.findIndex(({ name }) => name === service);
    const { url, loginUrl = url } = endpoints[index] ?? endpoints[0]!;
    return loginUrl;
  }

  async #deleteFork(name: string, command: Command): Promise<void> {
    const fork = this.#host.folders.find(name);
    if (fork?.spec.forkOf === undefined) throw new Error(`There is no fork "${name}"`);
    const say = (line: string): void => fork.log.writeLine(line);
    await fork.remove({ isForced: true, removal: { consent: "named", command, say } });
  }

  async #logs(words: readonly string[], tail: number): Promise<string> {
    const containers = words.map((word) => this.#serverNamed(word));
    const { earlierLines }: typeof import("./_project_output.ts") = await import(OUTPUT.href);
    return earlierLines(containers, { tail })
      .map(({ timeMs, service, text }) =>
        `${new Date(timeMs).toISOString()} ${service}: ${printable(text)}\n`
      ).join("");
  }
}

function commandIn(query: URLSearchParams): Command {
  return JSON.parse(query.get("command")!);
}

/** Returns the server that `snapshot` means. */
function findPostgres({ services }: Stack, wanted: string | null): Service {
  const servers = services.filter(({ title }) => title === POSTGRES.title);
  const names = servers.map(({ name, displayName = name }) => displayName);
  if (servers.length === 0) throw new Error("Snapshots are of PostgreSQL, and none runs.");
  if (wanted === null && servers.length === 1) return servers[0]!;
  if (wanted !== null && names.includes(wanted)) return servers[names.indexOf(wanted)]!;
  // The servers of a project start side by side, so their order here varies.
  throw new Error(`Choose a PostgreSQL server with --service: ${names.sort().join(", ")}`);
}
