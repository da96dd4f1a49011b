/** TLS for the service's Redis. Unlike `tls-port`, its port may be any free one. */
import type { ByteStream } from "../../../_internal/net/byte_stream.ts";
import { Config, quote, serverTls } from "../../../servers/redis/internal.ts";
import { utf8ByteString } from "../../../servers/redis/internal.ts";
import { type DriverContext, settingsReader } from "../../drivers/driver.ts";
import { REDIS, type RedisTopologySettings } from "./definition.ts";

type Context = DriverContext<RedisTopologySettings, unknown>;

/** Returns the lines of a redis.conf for the setting `tls`. */
export function tlsLinesOf({ tls = {} }: RedisTopologySettings): string[] {
  return Object.entries(tls).map(([name, value]) => `${name} ${quote(utf8ByteString(value))}`);
}

/** @throws {Error} If the lines lack a usable certificate. */
function tlsOf(lines: readonly string[]): ReturnType<typeof serverTls> {
  const config = new Config();
  config.load(lines.join("\n"));
  return serverTls(config);
}

const certificateOf = settingsReader(({ settings }: Context) =>
  settings.tls || settings.requiresTls ? tlsOf(tlsLinesOf(settings)) : undefined
);

/** Opens the main door, and one for TLS if the main one does not speak it. */
export async function openDoors(
  context: Context,
  greet: (client: ByteStream, isEarly: boolean) => void,
): Promise<{ port: number; tlsPort: number | undefined }> {
  const { settings: { requiresTls = false }, doors } = context;
  const tls = certificateOf(context);
  if (tls !== undefined && (requiresTls || doors.isShared)) {
    const port = await doors.open(
      REDIS.name,
      { tls, allowsPlain: !requiresTls, keepAlive: true },
      greet,
    );
    return { port, tlsPort: port };
  }

  const port = await doors.open(REDIS.name, {}, greet);
  return { port, tlsPort: tls && await doors.open("redis-tls", { tls }, greet) };
}
