/** The private parts of `rpc/broker` that other units' tests use. */
export { AmqpClient } from "./amqp/_client.ts";
export { decodeProperties } from "./amqp/_message.ts";
