import type { StoreImage } from "../../../servers/s3/internal.ts";
import { DriverService } from "../../drivers/driver_service.ts";
import type { HttpServer } from "../../drivers/http_driver.ts";
import type { ConsolePage, Endpoint, Service, ServiceContext } from "../../stack/service.ts";
import type { S3Settings } from "./definition.ts";
import { driver } from "./driver.ts";
import { s3Page } from "./page.ts";
import { type OpenS3, optionsOf } from "./_settings.ts";

/** Options of {@linkcode s3Service}. */
export interface S3ServiceOptions extends S3Settings {
  /** Port that must be free; without it 9010, or the next free one. 0 for any. */
  port?: number;
}

/**
 * A service with the API of Amazon S3 on a port, and a page in the console. Its objects are in the
 * folder `s3` of the data folder. The secret access key is the stack's password, if it has one.
 */
export function s3Service(options: S3ServiceOptions = {}): Service {
  return new S3Service(driver, options);
}

class S3Service
  extends DriverService<S3Settings, StoreImage, HttpServer<StoreImage, { open: OpenS3 }>> {
  /** The stack's password. That of the console differs under `up`, so the page cannot use it. */
  #password: string | undefined;

  readonly page: ConsolePage = s3Page(() => {
    const endpoint = this.endpoints[0]?.url;
    if (this.server === undefined || endpoint === undefined) return undefined;
    return {
      ...this.server.store.open,
      endpoint,
      options: optionsOf(this.options, this.#password),
    };
  });

  protected override open(context: ServiceContext): Promise<Endpoint[]> {
    this.#password = context.access?.password;
    return super.open(context);
  }
}
