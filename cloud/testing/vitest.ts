/**
 * An entry for Vitest's `setupFiles`. Before each test file it resets the worker's own forks of the
 * services of `globalSetup()`, and points `DATABASE_URL` and the other variables at them.
 * Outside Vitest it does nothing.
 *
 * @module
 */
import process from "node:process";
import { claimForks } from "./shared.ts";

if (process.env["VITEST"]) await claimForks("VITEST_POOL_ID");
