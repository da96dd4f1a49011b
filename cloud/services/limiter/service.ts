import { DefinedService } from "../../stack/defined_service.ts";
import { limiterPage } from "./page.ts";
import type { Service } from "../../stack/service.ts";
import { LIMITER } from "./definition.ts";

/** A page of the console that compares the rate limiters on simulated traffic. It has no port. */
export function limiterService(): Service {
  return new class extends DefinedService {
    readonly page = limiterPage;

    protected override open(): [] {
      return [];
    }

    protected override close(): void {}
  }(LIMITER);
}
