/**
 * The response with which a server ends an idle HTTP/1.1 connection. A request that crosses it on the
 * wire takes it for its answer, and so is known not to have been read (RFC 9110, section 15.5.9).
 */

/** The field that marks the requests of RPC. */
export const RPC_FIELD = "groundwork-rpc";

export const UNREAD_NOTICE =
  "HTTP/1.1 408 Request Timeout\r\ngroundwork-rpc: unread\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";

/** Whether a response is that notice. */
export function isUnreadNotice({ status, headers }: Response): boolean {
  return status === 408 && headers.get(RPC_FIELD) === "unread";
}
