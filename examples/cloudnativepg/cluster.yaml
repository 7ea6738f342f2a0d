apiVersion: postgresql.cnpg.io/v1
kind: Cluster
metadata:
  name: shop
spec:
  instances: 3
  imageName: ghcr.io/cloudnative-pg/postgresql:18-minimal-trixie
  storage:
    size: 10Gi
  # A switchover halts dispatch until you confirm it, so a rolling update replaces the primary's pod without one.
  # These are the defaults. With "supervised", a new image needs a switchover.
  primaryUpdateStrategy: unsupervised
  primaryUpdateMethod: restart
  postgresql:
    synchronous:
      method: any
      number: 1
      dataDurability: required
    extensions:
      - name: ql3
        image:
          reference: registry.example.com/ql3-extension:1.12.0-18-trixie
---
apiVersion: postgresql.cnpg.io/v1
kind: Database
metadata:
  name: shop-app
spec:
  cluster:
    name: shop
  name: app
  owner: app
  extensions:
    - name: ql3
