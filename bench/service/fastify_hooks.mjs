/** The parts of a service that Fastify leaves to hooks. Callbacks spare it a promise for each. */
import { LogController } from "fastify";
import { randomUUID } from "node:crypto";
import pino from "pino";

export const ID_OPTIONS = { genReqId: () => randomUUID() };

/** One line for each request, written asynchronously. */
export function logOptions() {
  return {
    logger: { stream: pino.destination({ sync: false }) },
    logController: new LogController({ disableRequestLogging: true }),
  };
}

export function sendId(request, reply, done) {
  reply.header("x-request-id", request.id);
  done();
}

export function logResponse(request, reply, done) {
  const { method, url } = request;
  request.log.info({ method, url, status: reply.statusCode, durationMs: reply.elapsedTime });
  done();
}

export function requireToken(request) {
  return request.jwtVerify();
}
