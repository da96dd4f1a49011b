/** The private parts of `web` that other units' tests use. */
export { ClientResponse } from "./http_client/response.ts";
