/** HTTP behind a driver's door. */
import { checkServerTls, type ServerTls } from "../../_internal/net/server_tls.ts";
import { authorityOf } from "../../_internal/net/address.ts";
import type { App } from "../../web/mod.ts";
import { HttpHost, type ServeConnectionOptions } from "../../web/server/internal.ts";
import type { Handler } from "../../web/server/mod.ts";
import { httpStats, shutdownTimeoutOf } from "../stack/listen.ts";
import { reachableAddress } from "../stack/reachable_address.ts";
import {
  serviceApp,
  type ServiceAppContext,
  type ServiceAppOptions,
  withPassword,
} from "../stack/service_app.ts";
import { HOSTNAME } from "./control.ts";
import type { DoorOptions } from "./doors.ts";
import type { DriverContext } from "./driver.ts";

type Context = Pick<DriverContext<unknown, unknown>, "doors" | "stack">;

/** How a door speaks HTTP. */
export interface HttpDoorOptions
  extends Pick<ServeConnectionOptions, "limits" | "http2">, Pick<DoorOptions, "configuredPort"> {
  /** A certificate, with which it speaks HTTPS beside HTTP. */
  readonly tls?: ServerTls | undefined;
  /** Whether it then speaks only HTTPS. */
  readonly requiresTls?: boolean | undefined;
}

/** An open door with its HTTP server. */
export interface HttpDoor {
  /** Its plain address, as users reach it. */
  readonly url: string;
  stats(): Record<string, number>;
  /** Lets the running requests end, and closes the connections. */
  shutdown(): Promise<void>;
}

/** Opens a door that leads to a handler. */
export async function openHttpDoor(
  { doors, stack }: Context,
  name: string,
  { tls: given, requiresTls = false, configuredPort, ...options }: HttpDoorOptions,
  handler: Handler,
): Promise<HttpDoor> {
  if (requiresTls && given === undefined) throw new TypeError('"requiresTls" needs "tls"');
  const tls = given && checkServerTls("the setting tls", given);
  const host = new HttpHost(
    { ...options, shutdownTimeoutMs: shutdownTimeoutOf(stack), lazyRequests: true },
    handler,
    tls,
  );

  const door = { ...host.listenOptions, tls, allowsPlain: !requiresTls, configuredPort };
  const port = await doors.open(name, door, (client) => void host.serve(client));
  return {
    url: `http://${authorityOf(reachableAddress(stack?.hostname ?? HOSTNAME), port)}`,
    stats: () => httpStats(host),
    async shutdown() {
      void host.shutdown();
      await host.finished;
    },
  };
}

function guardedBy({ stack }: Context, password: string | undefined): ServiceAppContext {
  return withPassword<ServiceAppContext>(stack ?? { hostname: HOSTNAME, log() {} }, password);
}

/** Returns an application with the guards of {@linkcode serviceApp}, and in a stack with its log and metrics. */
export function appOf(
  context: Context,
  service: string,
  { password, ...options }: ServiceAppOptions & { password?: string | undefined },
): App {
  return serviceApp(guardedBy(context, password), service, options);
}
