/** Finds the connection of a request, for other units' fetch handlers. `../mod.ts` would bring the server. */
export { connectionOf } from "../../request/connection_of.ts";
