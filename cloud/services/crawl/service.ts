import type { CrawlOptions } from "../../../web/crawler/mod.ts";
import { CrawlJob } from "./_job.ts";
import { DefinedService } from "../../stack/defined_service.ts";
import { type CrawlControl, crawlPage } from "./page.ts";
import type { ConsolePage, Service } from "../../stack/service.ts";
import { CRAWL } from "./definition.ts";

/**
 * A page of the console that runs one crawl at a time, of up to 2,000 URLs, and keeps the last result
 * in memory. Whoever may use the console can make it fetch any host that the stack can reach.
 */
export function crawlService(): Service {
  return new CrawlService(CRAWL);
}

class CrawlService extends DefinedService implements CrawlControl {
  readonly page: ConsolePage = crawlPage(this);
  job: CrawlJob | undefined;

  crawl(url: string, options: CrawlOptions): void {
    if (this.state !== "running") throw new Error("Cannot crawl: the service is not running");
    if (this.job?.isRunning) throw new Error("Cannot crawl: stop the running crawl first");
    this.job = new CrawlJob(url, options);
  }

  protected override open(): [] {
    return [];
  }

  protected override async close(): Promise<void> {
    await this.job?.stop();
  }
}
