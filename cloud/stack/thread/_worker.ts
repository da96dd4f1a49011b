/** The thread of one service: it gives the service a context whose effects reach the stack. */
import process from "node:process";
import { parentPort } from "node:worker_threads";
import { setProgramName } from "../../../_internal/cli/command_name.ts";
import { skipSyncs } from "../../../_internal/disk/throwaway.ts";
import { PortGate } from "../../../_internal/net/port_gate.ts";
import { profileWorker } from "../../../_internal/trace/inspector_relay.ts";
import { hideWarnings } from "../../../_internal/node/hide_warnings.ts";
import { watchHeap } from "./_heap.ts";
import { systemClock } from "../../../_internal/time.ts";
import { Access } from "../access.ts";
import type { LogEntry } from "../log.ts";
import { RequestMetrics } from "../metrics.ts";
import { type PortChoice, PortMemory, type PortProblem } from "../ports.ts";
import type { Endpoint, Service, ServiceContext } from "../service.ts";
import { requestSnapshot } from "../snapshots.ts";
import { Channel, portable } from "./channel.ts";
import type { PageHost } from "./_page_host.ts";
import { batchingPrinter } from "./_printer.ts";
import type { Launch, ServiceSnapshot, StackMethods, ThreadMethods } from "./_protocol.ts";
import { getOrInsert } from "../../../_internal/get_or_insert.ts";

/** Loaded at the first visit of the page, with the web framework behind it. */
const PAGE_HOST = new URL("./_page_host.ts", import.meta.url);
const WATCH_MS = 250;

hideWarnings();
profileWorker();
watchHeap();

const stopping = new AbortController();
const deadline = new AbortController();
const gate = new PortGate();
const requests = new Map<number, AbortController>();
const claims: ((port: number) => Promise<number | PortProblem>)[] = [];
/** Changed in place, since the context holds it. */
const neighbors: Service[] = [];
const followers = new Set<(entry: LogEntry) => void>();
let service: Service;
let context: ServiceContext;
/** By the path at which the console shows the page. */
const pageHosts = new Map<string, Promise<PageHost>>();

class ForwardedMetrics extends RequestMetrics {
  override record(request: Parameters<RequestMetrics["record"]>[0]): void {
    stack.notify("request", request);
  }

  override countCommands(service: string, count: number): void {
    stack.notify("commands", service, count);
  }
}

/** The stack chooses and remembers the port; this thread listens on it. */
class ForwardedPorts extends PortMemory {
  override async claim<Server>(
    { name, displayName = name, port, defaultPort, option, yields = false }: PortChoice,
    listen: (port: number) => Server | Promise<Server>,
    portOf: (server: Server) => number,
    problemOf: (error: unknown) => PortProblem | undefined,
  ): Promise<Server> {
    let server: Server;
    claims.push(async (port) => {
      try {
        server = await listen(port);
        gate.add(portOf(server));
        return portOf(server);
      } catch (error) {
        return problemOf(error) ?? Promise.reject(error);
      }
    });
    const choice = { name, displayName, port, defaultPort, option, yields };
    await stack.call("claim", claims.length - 1, choice);
    return server!;
  }
}

function updateNeighbors(snapshots: readonly ServiceSnapshot[]): void {
  const refuse = (): never => {
    throw new Error("Cannot control a service from the thread of another");
  };
  neighbors.length = 0;
  for (const { page, ...rest } of snapshots) {
    const shown = page && { page: { ...page, mount: refuse } };
    neighbors.push({ ...rest, ...shown, start: refuse, stop: refuse });
  }
}

async function start(launch: Launch): Promise<readonly Endpoint[]> {
  const {
    module,
    factory,
    options,
    program,
    isThrowaway,
    canPrint,
    access,
    services,
    ...settings
  } = launch;
  setProgramName(program);
  if (isThrowaway) skipSyncs();
  const create = (await import(module))[factory];
  if (typeof create !== "function") throw new Error(`${module} exports no function "${factory}"`);
  service = create(options);
  updateNeighbors(services);
  context = {
    ...settings,
    signal: stopping.signal,
    services: neighbors,
    metrics: new ForwardedMetrics(),
    access: new Access(access),
    ports: new ForwardedPorts(settings.dataDir),
    record: (entry) => stack.notify("record", entry),
    log: (line) => stack.notify("log", line),
    onRestore: () => stack.notify("restored"),
    ...canPrint && { print: batchingPrinter((text) => stack.call("print", text)) },
    collectMetrics: () => stack.call("collectMetrics"),
    followLog(follow) {
      followers.add(follow);
      stack.notify("followLog");
      return { [Symbol.dispose]: () => void followers.delete(follow) };
    },
  };
  await service.start(context);
  const watch = systemClock.every(WATCH_MS, () => {
    // Those that start later have no endpoints yet.
    if (neighbors.some(({ state }) => state === "stopped" || state === "starting")) {
      stack.call("neighbors").then(updateNeighbors, () => {});
    }
    if (service.state !== "failed") return;
    watch.cancel();
    stack.notify("ended");
  });
  return service.endpoints;
}

async function openPage(page: NonNullable<Service["page"]>, path: string): Promise<PageHost> {
  return new (await import(PAGE_HOST.href)).PageHost(page, path, service.name, context);
}

const methods: ThreadMethods = {
  start,
  listen: (claim, port) => claims[claim]!(port),
  stopping: () => stopping.abort(new DOMException("The stack is stopping", "AbortError")),
  stop: () => service.stop(deadline.signal),
  hurry: () => deadline.abort(new DOMException("The deadline has passed", "TimeoutError")),
  pause: (isPaused, sparedPort) => isPaused ? gate.pause(sparedPort) : gate.resume(),
  check: async () => await service.check?.(),
  stats: async (purpose) => await service.stats?.(purpose) ?? {},
  backup: async (folder, purpose) => await service.backup!(folder, purpose),
  needsLogin: async () => await service.needsLogin?.() ?? false,
  verify: async () => await service.verify?.(),
  snapshot: (request) => requestSnapshot(service, request),
  abort: (id) => requests.get(id)?.abort(),
  logged: (entry) => followers.forEach((follow) => follow(entry)),
  async fetch({ id, url, method, headers, body, services }) {
    if (service.page === undefined) return undefined;
    updateNeighbors(services);
    const controller = new AbortController();
    requests.set(id, controller);
    try {
      const path = `/${new URL(url).pathname.split("/")[1]}`;
      const host = await getOrInsert(pageHosts, path, () => openPage(service.page!, path));
      const stream = body === undefined ? null : stack.borrow(body);
      const reply = await host.fetch(
        new Request(url, { method, headers, body: stream, signal: controller.signal }),
      );
      if (!(reply instanceof Response)) return reply;
      const lent = reply.body === null ? undefined : stack.lend(reply.body);
      return { status: reply.status, headers: [...reply.headers], body: lent };
    } finally {
      requests.delete(id);
    }
  },
};

const stack: Channel<StackMethods> = new Channel(parentPort!, methods);

const passOn = (error: unknown): void => stack.notify("unhandled", portable(error));
process.on("uncaughtException", passOn);
process.on("unhandledRejection", passOn);
stack.notify("ready");
