import { dialSocket } from "../../_internal/net/dial.ts";
import type { Clock } from "../../_internal/time.ts";
import { type Handler, serve, type ServeOptions } from "../../web/server/mod.ts";
import type { Driver } from "./backend.ts";
import { HOSTNAME } from "./control.ts";

/** An open store with its HTTP handler. */
export interface HandledStore<Item> {
  readonly handler: Handler;
  /** Copies the data. */
  capture(): Promise<Item[]>;
  /** Throws if the data rules out setting the clock back to a time. */
  checkEarlierTime?(timeMs: number): void;
  close(): Promise<void>;
}

/** A service that is a fetch handler. */
export interface HttpService<Item> extends Pick<Driver<Item[]>, "readSettings"> {
  /** Limits of the HTTP server. The handler has its own limit on bodies. */
  readonly limits?: ServeOptions["limits"];
  /** Returns the data of the first server. By default it has none. */
  initialData?(): Promise<Item[]>;
  /** Opens a store in memory that holds a copy of the data. */
  open(data: Item[], clock: Clock): Promise<HandledStore<Item>>;
  /** Returns the response of a full disk to a request that writes, and nothing for one that reads. */
  refusal(request: Request): Response | undefined;
}

/** Makes a driver whose HTTP server outlives each store, so that a reset closes no connection. */
export function httpDriver<Item>(service: HttpService<Item>): Driver<Item[]> {
  const limits = { bodyBytes: Infinity, ...service.limits };
  return {
    readSettings: (warn) => service.readSettings?.(warn),
    initialData: service.initialData ?? (() => Promise.resolve([])),
    async start(data, clock) {
      let store = await service.open(data, clock);
      let isReadOnly = false;
      const server = serve({ port: 0, hostname: HOSTNAME, limits }, (request, info) => {
        const refusal = isReadOnly ? service.refusal(request) : undefined;
        return refusal ?? store.handler(request, info);
      });
      return {
        connect: () => dialSocket({ hostname: HOSTNAME, port: server.port }),
        capture: () => store.capture(),
        async restore(data) {
          const next = await service.open(data, clock);
          const before = store;
          store = next;
          await before.close();
        },
        goBack(timeMs, setClock) {
          store.checkEarlierTime?.(timeMs);
          setClock();
          return Promise.resolve();
        },
        setReadOnly(value) {
          isReadOnly = value;
          return Promise.resolve();
        },
        async close() {
          await Promise.all([store.close(), server.shutdown()]);
        },
      };
    },
  };
}
