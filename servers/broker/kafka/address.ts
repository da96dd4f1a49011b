/** The address of a broker, which the server and the client share. */

/** Where clients reach a broker. */
export interface BrokerAddress {
  /** A name or an IP address. */
  hostname: string;
  /** The port. */
  port: number;
}
