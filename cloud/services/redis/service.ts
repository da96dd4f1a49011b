import { authorityOf, isAnyAddress } from "../../../_internal/net/address.ts";
import { DriverService } from "../../drivers/driver_service.ts";
import type { Settings, Site } from "../../stack/definition.ts";
import { resolveSettings } from "../../stack/resolve_settings.ts";
import type { ConsolePage, Endpoint, Service } from "../../stack/service.ts";
import { REDIS, type RedisSettings } from "./definition.ts";
import { driver } from "./driver.ts";
import { redisPage } from "./page.ts";
import type { OpenRedisServer, RedisData } from "./_server.ts";

/** Options of {@linkcode redisService}. */
export interface RedisServiceOptions extends RedisSettings {
  /** Port that must be free; without it 6379, or the next free one. 0 for any. */
  port?: number;
  /** Files with a command on each line, or folders of `.redis` files, that run at the first start. */
  init?: readonly string[];
}

/**
 * A service that runs the Redis-compatible server, with an append-only file in the folder `redis` of
 * the data folder, and as a page of the console.
 */
export function redisService(options: RedisServiceOptions = {}): Service {
  return new RedisService(driver, resolveSettings(REDIS, options as Settings));
}

class RedisService extends DriverService<RedisSettings, RedisData, OpenRedisServer> {
  readonly page: ConsolePage = redisPage(() => {
    const { server } = this;
    if (server === undefined) return undefined;
    const { password: firstPassword, ...address } = server.address;
    const password = server.needsLogin() ? server.currentPassword() ?? firstPassword : undefined;
    const command = this.#plainEndpoint(server).command!;
    return { ...address, command, ...password !== undefined && { password } };
  });

  protected override endpointsOf(server: OpenRedisServer): Endpoint[] {
    const plain = this.#plainEndpoint(server);
    const { tlsPort, address } = server;
    if (tlsPort === undefined) return [plain];

    const url = `rediss://${authorityOf(this.#siteOf(server).hostname, tlsPort)}`;
    const secure = { label: "Redis with TLS", url };
    return tlsPort === address.port ? [secure] : [plain, secure];
  }

  #plainEndpoint(server: OpenRedisServer): Endpoint {
    const site = this.#siteOf(server);
    const { password } = site.settings;
    const hasStoredLogin = password === undefined && server.needsLogin();
    return REDIS.endpoints({ ...site, settings: { password, hasStoredLogin } })[0]!;
  }

  /** Without a password the server lets in nobody from elsewhere. */
  #siteOf({ address: { hostname, password } }: OpenRedisServer): Site {
    return this.site(password === undefined && isAnyAddress(hostname) ? "127.0.0.1" : undefined);
  }
}
