/** The scaffold of the package's HTTP APIs: a server's lifetime, access, limits, bodies and failures. */
export { Access, ACCESS_RULES, parseHttpUrl } from "./access.ts";
export { ApiCall, type CallLimits } from "./api_call.ts";
export { ApiServer, DEFAULT_MAX_CONNECTIONS, LISTEN_RULES } from "./api_server.ts";
export { Failure, tooLarge } from "./failure.ts";
export { Quota } from "./quota.ts";
export { type Parts, respondInParts, UNBUFFERED } from "./respond_in_parts.ts";
