/** The parts of `web/rate_limit` that other units of the package use. Users cannot import this file. */
export { RATE_LIMITERS, type RateLimiterFactory, type RateSetting } from "./rate_limit.ts";
export { rateLimit } from "./rate_limit_middleware.ts";
