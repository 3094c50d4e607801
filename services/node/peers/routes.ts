/**
 * Adds the routes that the console needs on every node, whatever its role: the state of the cluster, the
 * proxy to the other nodes, and the launcher's actions.
 */
import type Router from '@koa/router';
import type { HttpAdapterSettings } from '#http/app';
import { KindLimits } from '#http/concurrency-limit';
import type { NodeReport } from '#node/state/report';
import { addStateRoute } from '#node/state/route';
import { CLIENT_LIMITS } from '#process/node-settings';
import { askNodesWith } from './ask-node';
import { NodeDirectory } from './directory';
import { addForwardRoutes } from './forward-route';
import { Launcher } from './launcher';
import { addLauncherRoutes } from './launcher-routes';

interface ConsoleParts {
  /** The id of this node. */
  readonly self: string;
  /** Returns the present state of this node. */
  readonly report: () => NodeReport;
  /** Aborts when this node stops, or changes its role. */
  readonly stopping: AbortSignal;
  readonly http: HttpAdapterSettings;
  /** The launcher's URL (CONTROL_URL). It is absent or null if there is no launcher. */
  readonly controlUrl?: string | null | undefined;
  /** The addresses of PEER_URLS by node id, which replace the announced ones. */
  readonly peerUrls?: Readonly<Record<string, string>> | undefined;
}

/** Adds `GET /state` and `/nodes/<id>/…`. */
export function addConsoleRoutes(router: Router, parts: ConsoleParts): void {
  const { self, report, stopping, http, controlUrl, peerUrls } = parts;
  const directory = new NodeDirectory(self, peerUrls);
  const launcher = typeof controlUrl === 'string' ? new Launcher(controlUrl) : null;
  const { stalledMs, readersMax } = { ...CLIENT_LIMITS, ...http.limits };
  const ask = askNodesWith(http.certificate ?? null);
  addStateRoute(router, { directory, report, launcher, ask, stalledMs, stopping });
  addForwardRoutes(router, { directory, report, ask, limits: new KindLimits(readersMax), stopping });
  addLauncherRoutes(router, { launcher, self, stalledMs });
}
