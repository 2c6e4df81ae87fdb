/** Status codes that Cloudflare generates when it gets no response from the service. */
export const PLATFORM_STATUSES: Readonly<Record<number, string>> = {
  521: "the service refused the connection",
  522: "no connection in time",
  523: "the service cannot be reached",
  524: "no answer in time",
  525: "the TLS handshake failed",
  526: "its TLS certificate is not valid",
  530: "its host cannot be found",
};
