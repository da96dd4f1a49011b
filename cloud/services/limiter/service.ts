import { ManagedService } from "../../stack/managed_service.ts";
import { limiterPage } from "./page.ts";
import type { Service } from "../../stack/service.ts";

/** A page of the console that compares the rate limiters on simulated traffic. It has no port. */
export function limiterService(): Service {
  return new class extends ManagedService {
    readonly name = "limiter";
    readonly title = "Rate limits";
    readonly isDemo = true;
    readonly description = "Compares six rate limiting algorithms on the same traffic.";
    readonly page = limiterPage;

    protected override open(): [] {
      return [];
    }

    protected override close(): void {}
  }();
}
