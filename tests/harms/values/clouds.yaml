backends:
  cloud/gce: {like: gce, scenes: [cloud], parameters: {project: lab-project, region: europe-west4, network: lab}}
  cloud/aws: {like: aws, scenes: [cloud], parameters: {region: eu-central-1}, lacks: [load_balancer_from_a_pod]}
  storage/gce: {like: gce, scenes: [full]}
  storage/aws: {like: aws, scenes: [full]}

templates:
- &io2 {batch: aws-disks, beside: {"storage[].parameters.type": io2}}
- &gp3 {batch: aws-gp3, beside: {"storage[].parameters.type": gp3}}

values:
  cloud/gce/project: {valid: [other-project], slips: [lab_project]}
  cloud/gce/region: {valid: [us-central1], slips: [europe-west4-a]}
  cloud/gce/network: {valid: [projects/lab-project/global/networks/lab], slips: [default]}
  cloud/gce/subnetwork: {valid: [lab], slips: [lba], batch: gce}
  cloud/gce/firewalls: {valid: [false], slips: [manual]}
  cloud/gce/nodeTags: {valid: [[nodes]], slips: [[Nodes]]}
  cloud/gce/routes: {valid: [true], slips: [none], scene: cloud-routes}
  cloud/gce/podRange: {valid: [pods], slips: [10.64.0.0/16], scene: cloud-routes}
  cloud/gce/callsPerSecond: {valid: [50], slips: [0], batch: gce}
  cloud/aws/region: {valid: [eu-west-1], slips: [eu-central-1a]}
  cloud/aws/clusterName: {valid: [shop], slips: [[shop]]}
  cloud/aws/loadBalancerClass: {valid: [example.org/nlb], slips: [[nlb]], batch: aws}
  cloud/aws/tags: {valid: [{team: shop}], slips: [team=shop], batch: aws}
  cloud/aws/routes: {valid: [true], slips: [none], scene: cloud-growth}
  storage/gce/type: {valid: [pd-ssd], slips: [pd-sdd], batch: gce-disks}
  storage/gce/labels: {valid: [{team: shop}], slips: [{Team: Shop}], batch: gce-disks}
  storage/gce/replication-type: {valid: [none], slips: [regional], batch: gce-disks}
  storage/gce/attachLimit: {valid: [8], slips: [-1]}
  storage/gce/class: {valid: [{type: pd-balanced}], slips: [pd-balanced]}
  storage/gce/project: {valid: [lab-project], slips: [lab-projetc]}
  storage/gce/region: {valid: [europe-west4], slips: [europe-west4-a]}
  storage/aws/type: {<<: *io2, valid: [io2], slips: [gp4]}
  storage/aws/iopsPerGB: {<<: *io2, valid: ["50"], slips: [fifty]}
  storage/aws/allowAutoIOPSPerGBIncrease: {<<: *io2, valid: [true], slips: [100]}
  storage/aws/iops: {<<: *gp3, valid: ["3000"], slips: [3k]}
  storage/aws/throughput: {<<: *gp3, valid: ["250"], slips: [250Mi]}
  storage/aws/tagSpecification_1: {<<: *gp3, valid: [team=shop], slips: ["team:shop"]}
  storage/aws/encrypted: {<<: *gp3, valid: [true], slips: [aes]}

untried:
  "*/gce/endpoint": &fixed a lab like a cloud fixes it, so that no call leaves the lab
  "*/aws/endpoint": *fixed
  "*/gce/credentialsFile": *fixed
  cloud/aws/vpc: *fixed
  cloud/aws/subnets: *fixed
  storage/gce/disk-encryption-kms-key: &keys the account of a lab has no keys
  storage/aws/kmsKeyId: *keys
  storage/gce/provisioned-*: &hyperdisks it needs hyperdisks, which the machine type of a lab's nodes can't attach
  storage/gce/storage-pools: *hyperdisks
  storage/gce/enable-confidential-storage: *hyperdisks
  storage/aws/luks: it needs the kernel of the area `vm`, where an emulated lab is too slow for observers that judge by timeouts
