import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { type CommonServer, serverContract } from "../../_internal/testing/server_contract.ts";
import { askFailingServer, httpSubject, impatient } from "../server/_test_subject.ts";
import { storeApp } from "../testdata/store_app.ts";
import { http2 } from "./server.ts";
import { serveTls } from "./tls_server.ts";

const { ca, ...tls } = makeCertificates();
const subject = httpSubject(ca);

serverContract<CommonServer>({
  ...subject,
  name: "`serveTls()`",
  start: (options) => serveTls({ tls, http2: http2(), ...impatient(options) }, storeApp()),
  withFailingCallbacks: (fail) =>
    askFailingServer(
      ({ port, onError }) => serveTls({ tls, http2: http2(), port, onError }, fail),
      fail,
      ca,
    ),
  notApplicable: { ...subject.notApplicable, "stale socket": "it listens on ports only" },
});
