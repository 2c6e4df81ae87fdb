/** Opens agent sockets without running an agent. */
import { once } from "node:events";
import { HubSocket } from "../../infra/agent/hub-socket.ts";
import { type Region, type Role, userToken } from "./region.ts";

interface Calling {
  /** Path prefix, such as `/hubs/{id}`. */
  readonly prefix?: string;
  readonly role?: Role;
  readonly namespaces?: readonly string[];
}

export async function openAgent(region: Region, { prefix = "", role = "operator", namespaces }: Calling = {}) {
  const token = await userToken(role, "agent", namespaces && { namespaces });
  const socket = await HubSocket.open(`${region.url.origin}${prefix}/api/agent`, token);
  if (!socket) throw new Error("no socket for this agent");
  return socket;
}

/** Waits for the socket to close and returns its close code. */
export async function ended(socket: HubSocket): Promise<number | undefined> {
  if (!socket.closing) await once(socket.ended, "abort");
  return socket.closing?.code;
}
