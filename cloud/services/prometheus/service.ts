import type { MatrixSeries } from "../../../servers/prometheus/mod.ts";
import { DriverService } from "../../drivers/driver_service.ts";
import type { HttpServer } from "../../drivers/http_driver.ts";
import type { Settings } from "../../stack/definition.ts";
import { resolveSettings } from "../../stack/resolve_settings.ts";
import type { ConsolePage, Service } from "../../stack/service.ts";
import { Dashboards } from "./_dashboards.ts";
import { PROMETHEUS } from "./definition.ts";
import { driver, type PrometheusServiceOptions, type PrometheusStore } from "./driver.ts";
import { prometheusPage } from "./page.ts";

export type { PrometheusServiceOptions };

/**
 * A service with Prometheus' HTTP API on a port, and a page in the console. It keeps its samples in the
 * folder `prometheus` of the data folder. Clients give the stack's password with any user name, or as a
 * bearer token.
 */
export function prometheusService(options: PrometheusServiceOptions = {}): Service {
  return new PrometheusService(driver, resolveSettings(PROMETHEUS, options as Settings));
}

type Open = HttpServer<MatrixSeries[], PrometheusStore>;

class PrometheusService extends DriverService<PrometheusServiceOptions, MatrixSeries[], Open> {
  readonly page: ConsolePage = prometheusPage(() => {
    const store = this.server?.store;
    return store && { ...store, dashboards: new Dashboards(store.dashboardFolder!) };
  });
}
