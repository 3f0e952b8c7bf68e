#!/usr/bin/env bash
# Type-checks the dashboard against the schema of the Grafana release in docker/compose.yaml. Needs npm.
# usage: tests/grafana-schema.sh [DASHBOARD]
set -euo pipefail

clone=$(dirname -- "$(dirname -- "$(readlink -f -- "${BASH_SOURCE[0]}")")")
dashboard=$(readlink -f -- "${1:-$clone/docker/grafana/dashboards/ovirt-spm.json}")
version=$(sed -n 's|.*image: grafana/grafana:||p' "$clone/docker/compose.yaml")
mkdir -p "$clone/.build/grafana-schema"
cd "$clone/.build/grafana-schema"
npm install --prefix . --silent --no-audit --no-fund --ignore-scripts "@grafana/schema@$version" typescript@5.8.3

panels=@grafana/schema/dist/esm/raw/composable
cat >check.ts <<TYPES
import { Dashboard, FieldConfig, FieldConfigSource, GraphFieldConfig, Panel, RowPanel } from '@grafana/schema';
import { Options as Stat } from '$panels/stat/panelcfg/x/StatPanelCfg_types.gen';
import { Options as Timeline } from '$panels/statetimeline/panelcfg/x/StateTimelinePanelCfg_types.gen';
import { Options as Series } from '$panels/timeseries/panelcfg/x/TimeSeriesPanelCfg_types.gen';

// JSON has the values of enums. Grafana fills in the options that a panel omits.
type Json<T> = T extends string ? \`\${T}\` : T extends object ? { [Key in keyof T]: Json<T[Key]> } : T;
type Sparse<T> = T extends object ? { [Key in keyof T]?: Sparse<T[Key]> } : T;
type Defaults = Omit<FieldConfig, 'custom'> & { custom?: GraphFieldConfig };
type PanelOf<Type, Options> = Omit<Panel, 'type' | 'options' | 'fieldConfig'>
  & { type: Type, options: Sparse<Options>, fieldConfig: { defaults: Defaults, overrides: FieldConfigSource['overrides'] } };
type Panels = RowPanel | PanelOf<'stat', Stat> | PanelOf<'state-timeline', Timeline> | PanelOf<'timeseries', Series>;

export const dashboard: Json<Omit<Dashboard, 'panels'> & { panels: Panels[] }> = $(cat "$dashboard");
TYPES
node_modules/.bin/tsc --noEmit --strict --skipLibCheck --target es2022 --moduleResolution node check.ts
echo "the dashboard matches the schema of Grafana $version"
