/**
 * A reverse proxy's page in the console.
 *
 * @module
 */
import { HttpError, ReverseProxy } from "../../../web/mod.ts";
import { DefinedService } from "../../stack/defined_service.ts";
import { SampleUpstreams } from "./_sample_upstreams.ts";
import { proxyPage } from "./page.ts";
import type { ConsolePage, Endpoint, Service } from "../../stack/service.ts";
import { PROXY } from "./definition.ts";

/**
 * A service that shows a proxy's upstreams, their health and their ejections in the console.
 *
 * @param proxy A running proxy, which stays the caller's to serve and to close. Without one, the page has
 * its own before three sample servers in this process, which can be slowed, broken and stopped.
 */
export function proxyService(proxy?: ReverseProxy): Service {
  return new ProxyService(proxy);
}

class ProxyService extends DefinedService {
  readonly isDemo: boolean;
  readonly page: ConsolePage;
  /** Started at the first visit: an idle stack runs no health checks. */
  #own: Promise<ReverseProxy> | undefined;

  constructor(given: ReverseProxy | undefined) {
    super(PROXY);
    this.isDemo = given === undefined;
    const samples = new SampleUpstreams();
    this.page = given ? proxyPage(() => given) : proxyPage(() => {
      if (this.state !== "running") throw new HttpError(503);
      return this.#own ??= ReverseProxy.start(samples.options("round-robin"));
    }, samples);
  }

  protected override open(): Endpoint[] {
    return [];
  }

  protected override async close(): Promise<void> {
    await (await this.#own)?.close();
    this.#own = undefined;
  }
}
