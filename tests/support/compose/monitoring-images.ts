/**
 * Provides the images of the `monitoring` profile without a registry: this machine's Prometheus, and an
 * imitation of Grafana's login. PROMETHEUS_IMAGE and GRAFANA_IMAGE name real images to test instead.
 */
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasPrometheus } from '../real/prometheus';
import { docker } from './docker-command';
import { TEST_IMAGES } from './test-images';

const { PROMETHEUS_IMAGE, GRAFANA_IMAGE } = process.env;

export const canRunPrometheus = PROMETHEUS_IMAGE !== undefined || (hasPrometheus && process.platform === 'linux');

export async function monitoringImages() {
  return {
    GRAFANA_IMAGE: GRAFANA_IMAGE ?? (await build('grafana', join(__dirname, 'grafana-stand-in'))),
    ...(canRunPrometheus && { PROMETHEUS_IMAGE: PROMETHEUS_IMAGE ?? (await buildPrometheus()) }),
  };
}

async function buildPrometheus() {
  const context = mkdtempSync(join(tmpdir(), 'rlog-prometheus-'));
  const steps = [
    `FROM ${TEST_IMAGES.RLOG_IMAGE}`,
    'USER 0',
    'COPY prometheus /bin/',
    'RUN install -d -o nobody /prometheus',
    'USER nobody',
    'HEALTHCHECK --interval=2s CMD true',
  ];
  try {
    copyFileSync(
      execFileSync('sh', ['-c', 'command -v prometheus'], { encoding: 'utf8' }).trim(),
      join(context, 'prometheus'),
    );
    writeFileSync(join(context, 'Dockerfile'), steps.join('\n'));
    return await build('prometheus', context);
  } finally {
    rmSync(context, { recursive: true });
  }
}

async function build(service, context) {
  const image = `replicated-log-${service}:test`;
  await docker(['build', '--quiet', '--build-arg', `BASE=${TEST_IMAGES.RLOG_IMAGE}`, '--tag', image, context]);
  return image;
}
