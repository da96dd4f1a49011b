/** The private parts of `servers/broker` that other units' tests use. */
export { AmqpClient } from "./amqp/client.ts";
export { decodeProperties } from "./amqp/message.ts";
