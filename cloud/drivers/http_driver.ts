import type { Handler } from "../../web/server/mod.ts";
import type { ServiceDefinition } from "../stack/definition.ts";
import type { Driver, DriverContext, Server } from "./driver.ts";
import { type HttpDoorOptions, openHttpDoor } from "./http_door.ts";

/** An open store with its HTTP handler. */
export interface HttpStore<Data>
  extends Pick<Server<Data>, "check" | "backup" | "verify" | "capture" | "close"> {
  readonly handler: Handler;
  stats?(): Record<string, number>;
  /** Throws if the data rules out setting the clock back to a time. */
  checkEarlierTime?(timeMs: number): void;
  /** Ends the responses that have no end of their own, for which a shutdown would wait. */
  endStreams?(): Promise<void>;
}

/** A server whose whole protocol is a fetch handler. */
export interface HttpKind<Options, Data, Store> {
  readonly definition: ServiceDefinition;
  /** Returns the options of its door. */
  door(context: DriverContext<Options, Data>): HttpDoorOptions;
  /** Opens a store, which clients reach at `url`. */
  open(context: DriverContext<Options, Data>, url: string): Promise<Store>;
  /** Returns the response of a full disk to a request that writes, and nothing for one that reads. */
  refusal(request: Request): Response | undefined;
}

/** A server with its present store. */
export interface HttpServer<Data, Store> extends Server<Data> {
  readonly store: Store;
}

/** The driver of such a server. */
export type HttpDriver<Options, Data, Store> = Driver<Options, Data, HttpServer<Data, Store>>;

/** Makes a driver whose HTTP server outlives each store, so that a reset closes no connection. */
export function httpDriver<Options, Data, Store extends HttpStore<Data>>(
  kind: HttpKind<Options, Data, Store>,
): HttpDriver<Options, Data, Store> {
  const { definition } = kind;

  async function open(context: DriverContext<Options, Data>): Promise<HttpServer<Data, Store>> {
    let store: Store;
    let isReadOnly = false;
    const respond: Handler = (request, info) =>
      (isReadOnly ? kind.refusal(request) : undefined) ?? store.handler(request, info);
    const door = await openHttpDoor(context, definition.name, kind.door(context), respond);
    store = await kind.open(context, door.url);

    return {
      get store() {
        return store;
      },
      check: async () => await store.check?.(),
      stats: () => ({ ...door.stats(), ...store.stats?.() }),
      backup: (folder) => store.backup!(folder),
      verify: async () => await store.verify?.(),
      capture: () => store.capture(),
      async restore(data) {
        const before = store;
        store = await kind.open({ ...context, data }, door.url);
        await before.endStreams?.();
        await before.close();
      },
      goBack(timeMs, setClock) {
        store.checkEarlierTime?.(timeMs);
        setClock();
      },
      setReadOnly: (value) => void (isReadOnly = value),
      async close() {
        await Promise.all([store.endStreams?.(), door.shutdown()]);
        await store.close();
      },
    };
  }

  return { definition, open };
}
