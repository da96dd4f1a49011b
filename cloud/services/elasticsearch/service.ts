import type { SearchHandler } from "../../../servers/elasticsearch/mod.ts";
import { DriverService } from "../../drivers/driver_service.ts";
import type { HttpServer } from "../../drivers/http_driver.ts";
import type { ConsolePage, Service } from "../../stack/service.ts";
import type { SearchData } from "./_capture.ts";
import type { ElasticsearchSettings } from "./definition.ts";
import { driver, namesIn } from "./driver.ts";
import { loadManual, type Manual } from "./manual.ts";
import { searchPage } from "./page.ts";

/** Options of {@linkcode searchService}. */
export interface SearchServiceOptions extends ElasticsearchSettings {
  /** Port that must be free; without it 9200, or the next free one. 0 for any. */
  port?: number;
}

/**
 * A service with Elasticsearch's HTTP API on a port, and a page in the console that searches its indexes
 * and the manual. It keeps the indexes in the folder `search` of the data folder. Clients give the stack's
 * password with any user name.
 */
export function searchService(options: SearchServiceOptions = {}): Service {
  return new SearchService(driver, options);
}

type Open = HttpServer<SearchData, { readonly api: SearchHandler }>;

class SearchService extends DriverService<ElasticsearchSettings, SearchData, Open> {
  readonly page: ConsolePage = searchPage(() => {
    const api = this.server?.store.api;
    return api && {
      manual: () => this.#manual ??= loadManual(),
      handle: api,
      names: () => namesIn(api),
      index: (name) => api.index(name),
    };
  });
  #manual: Promise<Manual> | undefined;

  protected override async close(): Promise<void> {
    const manual = this.#manual;
    this.#manual = undefined;
    await super.close();
    await (await manual?.catch(() => undefined))?.index.close();
  }
}
