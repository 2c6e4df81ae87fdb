/** The path under which a reverse proxy serves the edge, such as `/ops/mpreg`. Empty if the edge is at the root. */
export const BASE_PATH: string = location.pathname.replace(/\/console\/[^/]*$/, "");
